package podtools

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"time"

	"go.etcd.io/bbolt"
)

// withBucket calls use on a bucket of an existing bbolt file, unless the bucket is missing.
func withBucket(path, name string, writable bool, use func(*bbolt.Bucket) error) (err error) {
	if _, err := os.Stat(path); err != nil {
		return err // Open would create the file
	}
	// bbolt panics on a damaged file, and faults when it reads beyond the end of a truncated one.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the database file is damaged: %v", r)
		}
	}()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		ReadOnly: !writable, Timeout: 10 * time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
	})
	if err != nil {
		return fmt.Errorf("cannot open the database file: %w", err)
	}
	transact := db.View
	if writable {
		transact = db.Update
	}
	err = transact(func(tx *bbolt.Tx) error {
		if bucket := tx.Bucket([]byte(name)); bucket != nil {
			return use(bucket)
		}
		return nil
	})
	return errors.Join(err, db.Close())
}

// boltClear deletes all keys of a bucket. It does not open the file for writing if there are none.
func boltClear(_ streams, args []string) error {
	var keys []string
	err := withBucket(args[0], args[1], false, func(b *bbolt.Bucket) error {
		return b.ForEach(func(key, _ []byte) error { keys = append(keys, string(key)); return nil })
	})
	if err != nil || len(keys) == 0 {
		return err
	}
	return withBucket(args[0], args[1], true, func(b *bbolt.Bucket) (err error) {
		for _, key := range keys {
			err = errors.Join(err, b.Delete([]byte(key)))
		}
		return err
	})
}

// boltHasEmpty prints 1 if a bucket has an empty value, and otherwise 0.
func boltHasEmpty(s streams, args []string) error {
	found := 0
	err := withBucket(args[0], args[1], false, func(b *bbolt.Bucket) error {
		cursor := b.Cursor()
		for key, value := cursor.First(); key != nil && found == 0; key, value = cursor.Next() {
			if len(value) == 0 {
				found = 1
			}
		}
		return nil
	})
	if err == nil {
		_, err = fmt.Fprint(s.out, found)
	}
	return err
}

// boltNumber prints a big-endian 64-bit value, or 0 if the key is missing.
func boltNumber(s streams, args []string) error {
	var number uint64
	err := withBucket(args[0], args[1], false, func(b *bbolt.Bucket) (err error) {
		if value := b.Get([]byte(args[2])); value != nil {
			_, err = binary.Decode(value, binary.BigEndian, &number)
		}
		return err
	})
	if err == nil {
		_, err = fmt.Fprint(s.out, number)
	}
	return err
}

// boltText prints a value, or nothing if the key is missing.
func boltText(s streams, args []string) error {
	return withBucket(args[0], args[1], false, func(b *bbolt.Bucket) error {
		_, err := s.out.Write(b.Get([]byte(args[2])))
		return err
	})
}

// boltCountLive reads a bucket as a log of changes, and prints how many names exist at its end. Each value is a protobuf message whose
// first field is the name. A key of the given length is a tombstone. Empty values are ignored.
func boltCountLive(s streams, args []string) error {
	tombstone, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	live := map[string]struct{}{}
	err = withBucket(args[0], args[1], false, func(b *bbolt.Bucket) error {
		return b.ForEach(func(key, value []byte) error {
			if len(value) == 0 {
				return nil
			}
			const firstFieldTag = 1<<3 | 2 // field 1, length-delimited
			length, n := binary.Uvarint(value[1:])
			if value[0] != firstFieldTag || n <= 0 || length > uint64(len(value)-1-n) {
				return fmt.Errorf("cannot decode record %x of the database file", key)
			}
			if name := string(value[1+n:][:length]); len(key) == tombstone {
				delete(live, name)
			} else {
				live[name] = struct{}{}
			}
			return nil
		})
	})
	if err == nil {
		_, err = fmt.Fprint(s.out, len(live))
	}
	return err
}
