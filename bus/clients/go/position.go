package kubus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// positionFile stores the last handled revision of a lane. An empty file means that the position is unknown, because a list was
// interrupted. Without a path nothing is stored.
type positionFile struct{ path, lane string }

type storedPosition struct {
	Revision json.Number `json:"revision"` // a number or a string
	Lane     string      `json:"lane"`
}

// read returns a nil revision if the file is missing or empty.
func (f positionFile) read() (revision *uint64, exists bool, err error) {
	if f.path == "" {
		return nil, false, nil
	}
	data, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil || len(data) == 0 {
		return nil, true, err
	}
	var stored storedPosition
	var number uint64
	if err = json.Unmarshal(data, &stored); err == nil {
		number, err = strconv.ParseUint(stored.Revision.String(), 10, 53)
	}
	if err != nil {
		return nil, true, fmt.Errorf("%s isn't a position file; delete it to start again: %w", f.path, err)
	}
	if stored.Lane != "" && stored.Lane != f.lane {
		return nil, true, fmt.Errorf("%s has the position of %s, not of %s; use a file for each feed", f.path, stored.Lane, f.lane)
	}
	return &number, true, nil
}

func (f positionFile) write(revision uint64) error {
	data, err := json.Marshal(storedPosition{json.Number(strconv.FormatUint(revision, 10)), f.lane})
	if err != nil {
		return err
	}
	return f.replace(append(data, '\n'))
}

func (f positionFile) replace(data []byte) error {
	if f.path == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o777); err != nil {
		return err
	}
	if err := os.WriteFile(f.path+".new", data, 0o666); err != nil {
		return err
	}
	return os.Rename(f.path+".new", f.path)
}
