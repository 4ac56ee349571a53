package replica

import (
	"bytes"
	"os"
	"sync"
	"testing"
)

type persister struct {
	lock  sync.Mutex
	state []byte
	saves int
}

func TestAKillInTheMiddleOfASaveLeavesTheSaveBefore(t *testing.T) {
	must(os.Chdir(t.TempDir()))
	saved, long := &persister{}, bytes.Repeat([]byte("a"), 3*blockBytes)
	d := openDisk(saved)
	var ends []int
	states := [][]byte{long, append(long[:2*blockBytes:2*blockBytes], 'b'), []byte("c")}
	for _, state := range states {
		saved.state, saved.saves = state, saved.saves+1
		d.store()
		file, err := os.Stat(fileName)
		must(err)
		ends = append(ends, int(file.Size()))
	}
	for length, saves := ends[2], 3; length >= ends[0]; length-- {
		if length < ends[saves-1] {
			saves--
		}
		must(os.Truncate(fileName, int64(length)))
		found := &persister{}
		openDisk(found)
		if found.saves != saves || !bytes.Equal(found.state, states[saves-1]) {
			t.Fatalf("%d bytes have save %d with %q, and not save %d", length, found.saves, found.state, saves)
		}
	}
}
