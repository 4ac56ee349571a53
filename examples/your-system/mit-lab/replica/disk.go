package replica

// This file keeps the lab's own Persister on disk. It stores the Persister's fields, and not the arguments of a save,
// because students change what a save does.
//
// The file is a series of records, one for each save. A kill can tear only the last one, which is then dropped.

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"os"
	"reflect"
	"sync"
	"unsafe"
)

const (
	fileName = "persister"
	// slackBytes is how much the file may exceed twice its first record before it is written anew.
	slackBytes = 4 << 20
	// blockBytes is the unit in which a field is compared with its last value.
	blockBytes = 512
)

type disk struct {
	lock      sync.Mutex
	persister sync.Locker
	fields    []interface{} // pointers into the Persister
	stored    [][]byte      // the value of each field in the file
	file      *os.File
	room      int // the bytes that the file may still grow
}

// openDisk fills the Persister from the file in the working directory.
func openDisk(persister interface{}) *disk {
	d := &disk{persister: &sync.Mutex{}}
	for whole, nth := reflect.ValueOf(persister).Elem(), 0; nth < whole.NumField(); nth++ {
		// Reflection alone cannot reach unexported fields.
		field := reflect.NewAt(whole.Field(nth).Type(), unsafe.Pointer(whole.Field(nth).UnsafeAddr()))
		switch field.Elem().Kind() {
		case reflect.Chan, reflect.Func, reflect.Interface, reflect.Ptr:
			if lock, ok := field.Elem().Interface().(sync.Locker); ok && !field.Elem().IsNil() {
				d.persister = lock
			}
		default:
			if lock, ok := field.Interface().(sync.Locker); ok {
				d.persister = lock
			} else {
				d.fields = append(d.fields, field.Interface())
			}
		}
	}
	d.stored = make([][]byte, len(d.fields))
	saved, err := os.ReadFile(fileName)
	if !os.IsNotExist(err) {
		must(err)
	}
	d.replay(saved)
	for nth, field := range d.fields {
		if plain, ok := field.(*[]byte); ok {
			*plain = append([]byte(nil), d.stored[nth]...)
		} else if len(d.stored[nth]) > 0 {
			must(json.Unmarshal(d.stored[nth], field))
		}
	}
	return d
}

// replay reads records. Each has a checksum and its content. For each field, the content has the number of bytes that
// stay, and the bytes that follow them.
func (d *disk) replay(saved []byte) {
	for len(saved) >= 8 {
		content, rest, ok := takeBytes(saved[4:])
		if !ok || len(content) == 0 || crc32.ChecksumIEEE(content) != binary.BigEndian.Uint32(saved) {
			return
		}
		for nth := range d.stored {
			var added []byte
			kept := binary.BigEndian.Uint32(content)
			added, content, _ = takeBytes(content[4:])
			d.stored[nth] = append(d.stored[nth][:kept], added...)
		}
		saved = rest
	}
}

// store returns once the Persister's present state is durable.
func (d *disk) store() {
	d.lock.Lock()
	defer d.lock.Unlock()
	isRewrite := d.room <= 0
	content, hasChanged := d.changes(isRewrite)
	if !hasChanged {
		return
	}
	if isRewrite {
		if d.file != nil {
			must(d.file.Close())
		}
		file, err := os.Create(fileName + ".new")
		must(err)
		d.file, d.room = file, 2*len(content)+slackBytes
	}
	record := appendBytes(appendNumber(nil, crc32.ChecksumIEEE(content)), content)
	_, err := d.file.Write(record)
	must(err)
	must(d.file.Sync())
	d.room -= len(record)
	if isRewrite {
		must(os.Rename(fileName+".new", fileName))
		directory, err := os.Open(".")
		must(err)
		must(directory.Sync())
		must(directory.Close())
	}
}

// changes returns the content of the next record, and whether it changes anything.
func (d *disk) changes(isWhole bool) (content []byte, hasChanged bool) {
	d.persister.Lock()
	defer d.persister.Unlock()
	for nth, field := range d.fields {
		now, before, kept := bytesOf(field), d.stored[nth], 0
		hasChanged = hasChanged || !bytes.Equal(now, before)
		for end := blockBytes; !isWhole && end <= len(now) && end <= len(before); end += blockBytes {
			if !bytes.Equal(now[kept:end], before[kept:end]) {
				break
			}
			kept = end
		}
		content = appendBytes(appendNumber(content, uint32(kept)), now[kept:])
		d.stored[nth] = append(before[:kept], now[kept:]...)
	}
	return content, hasChanged
}

func bytesOf(field interface{}) []byte {
	if plain, ok := field.(*[]byte); ok {
		return *plain
	}
	encoded, err := json.Marshal(field)
	must(err)
	return encoded
}

func appendNumber(to []byte, number uint32) []byte {
	var encoded [4]byte
	binary.BigEndian.PutUint32(encoded[:], number)
	return append(to, encoded[:]...)
}

func appendBytes(to, value []byte) []byte {
	return append(appendNumber(to, uint32(len(value))), value...)
}

// takeBytes reads what appendBytes has written.
func takeBytes(from []byte) (value, rest []byte, isWhole bool) {
	end := 4 + int64(binary.BigEndian.Uint32(from))
	if end > int64(len(from)) {
		return nil, nil, false
	}
	return from[4:end], from[end:], true
}
