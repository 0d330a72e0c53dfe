Receipt for {{ $id }}
