// Package list is a doubly linked list whose elements lie within their values, so
// that, unlike container/list, it allocates nothing on a request's path.
package list

import "iter"

// An Element is a field of a T, by which that is in one List at most.
type Element[T any] struct {
	prev, next *Element[T]
	value      *T
}

// A List is empty as its zero value. It is not safe for concurrent use.
type List[T any] struct {
	front, back *Element[T]
	len         int
}

// Len returns the number of values.
func (l *List[T]) Len() int { return l.len }

// Front returns the value that was pushed first, or nil.
func (l *List[T]) Front() *T {
	if l.front == nil {
		return nil
	}
	return l.front.value
}

// All yields the values from front to back. The list must not change meanwhile.
func (l *List[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for e := l.front; e != nil && yield(e.value); e = e.next {
		}
	}
}

// PushBack adds a value by its element, which must be in no list.
func (l *List[T]) PushBack(value *T, e *Element[T]) {
	*e = Element[T]{prev: l.back, value: value}
	if l.back != nil {
		l.back.next = e
	} else {
		l.front = e
	}
	l.back = e
	l.len++
}

// Remove takes out an element, which must be in this list.
func (l *List[T]) Remove(e *Element[T]) {
	if e.prev != nil {
		e.prev.next = e.next
	} else {
		l.front = e.next
	}
	if e.next != nil {
		e.next.prev = e.prev
	} else {
		l.back = e.prev
	}
	*e = Element[T]{}
	l.len--
}
