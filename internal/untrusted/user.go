package untrusted

import (
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
)

// A User is an account other than root, with the groups that its processes get.
type User struct {
	Name     string
	uid, gid uint32
	groups   []uint32
}

// stranger owns no files. Debian reserves its ID, whereas a site may run as nobody.
var stranger = &User{Name: "an unprivileged user", uid: 65533, gid: 65533}

// LookupUser returns the user with the given name or ID. Unless group is empty, that group replaces
// the user's primary group, as it does in PHP-FPM and Apache.
//
// LookupUser returns an error for root, and for a user that the caller cannot become.
func LookupUser(name, group string) (*User, error) {
	account, err := byNameOrID(name, user.Lookup, user.LookupId)
	if err != nil {
		return nil, err
	}
	switch caller := os.Geteuid(); {
	case account.Uid == "0":
		return nil, ErrNoUser
	case caller != 0 && account.Uid != strconv.Itoa(caller):
		return nil, fmt.Errorf("only root can start the app as %s", name)
	}
	primary := &user.Group{Gid: account.Gid}
	if group != "" {
		if primary, err = byNameOrID(group, user.LookupGroup, user.LookupGroupId); err != nil {
			return nil, err
		}
	}
	others, err := account.GroupIds()
	if err != nil {
		return nil, err
	}
	others = slices.DeleteFunc(others, func(gid string) bool { return gid == account.Gid })

	var ids []uint32
	for _, text := range append([]string{account.Uid, primary.Gid}, others...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, err
		}
		ids = append(ids, uint32(id))
	}
	return &User{Name: account.Username, uid: ids[0], gid: ids[1], groups: ids[1:]}, nil
}

func byNameOrID[T any](text string, byName, byID func(string) (T, error)) (T, error) {
	if _, err := strconv.Atoi(text); err == nil {
		return byID(text)
	}
	return byName(text)
}

// OwnedByOther reports whether a file belongs to neither the current user nor root.
func OwnedByOther(info os.FileInfo) bool {
	owner, _ := OwnerOf(info)
	return owner > 0 && owner != os.Geteuid()
}
