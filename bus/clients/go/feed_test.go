package kubus

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

// fakeStore has the history of one lane, and answers with one event on a page.
type fakeStore struct {
	events              []wire.Event
	revision, compacted uint64
	feed                *Feed
}

func (s *fakeStore) write(revision uint64) []byte {
	event := wire.Event{Revision: revision, Resource: "configmaps", Name: "a", PreviousResource: s.head()}
	s.events, s.revision = append(s.events, event), revision
	return flat.Marshal(&event)
}

func (s *fakeStore) publish(revision uint64) { s.feed.inbox.push(notice{data: s.write(revision)}) }

func (s *fakeStore) head() uint64 {
	if len(s.events) == 0 {
		return 0
	}
	return s.events[len(s.events)-1].Revision
}

func (s *fakeStore) call(_ context.Context, op wire.Operation) (*wire.Outcome, error) {
	out := &wire.Outcome{Revision: s.revision, Head: s.head()}
	if op.Verb == wire.VerbList {
		out.Items = []wire.Bytes{{Bytes: flat.Marshal(&api.ConfigMap{Metadata: api.ObjectMeta{ResourceVersion: 1}})}}
		return out, nil
	}
	if op.After < s.compacted {
		return nil, errorf("Expired", "compacted")
	}
	for _, event := range s.events {
		if event.Revision > op.After && out.Events == nil {
			out.Events = []wire.Bytes{{Bytes: flat.Marshal(&event)}}
		}
	}
	return out, nil
}

// expect follows until it has as many events as `want`. `live` runs when the feed first waits for live messages.
func (s *fakeStore) expect(t *testing.T, options FollowOptions, live func(), want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var got []string
	s.feed = &Feed{options: options, lane: lane{kind: api.Find("cm")}, inbox: newInbox(), interrupted: func() <-chan struct{} { return nil }}
	s.feed.call = func(ctx context.Context, op wire.Operation) (*wire.Outcome, error) {
		outcome, err := s.call(ctx, op)
		if live != nil && op.After == s.revision {
			live()
			live = nil
		}
		return outcome, err
	}
	s.feed.yield = func(e *Event, _ error) bool {
		got = append(got, fmt.Sprint(e.Type, ":", e.Revision))
		return len(got) < len(strings.Fields(want))
	}
	if err := s.feed.run(ctx); err != errLoopEnded || strings.Join(got, " ") != want {
		t.Fatalf("got %v and then %v; want %s", got, err, want)
	}
}

func TestFillsGapsAndSkipsDuplicates(t *testing.T) {
	s := &fakeStore{revision: 1}
	s.expect(t, FollowOptions{SkipExisting: true}, func() {
		first := s.write(2)
		s.feed.inbox.push(notice{data: first})
		s.feed.inbox.push(notice{data: first})
		s.write(4)
		s.publish(7)
	}, "Added:2 Added:4 Added:7")
}

func TestHeadRevealsLostLastEvent(t *testing.T) {
	s := &fakeStore{revision: 1}
	s.expect(t, FollowOptions{SkipExisting: true}, func() {
		s.write(2)
		s.feed.inbox.push(notice{flat.Marshal(&wire.Head{Revision: 2}), true})
	}, "Added:2")
}

func TestSkipsUnknownTypesAndKeepsUnknownKinds(t *testing.T) {
	s := &fakeStore{revision: 3, events: []wire.Event{{Revision: 2, Type: 99}, {Revision: 3, Resource: "widgets", Object: []byte{1}}}}
	s.expect(t, FollowOptions{After: api.Ptr[uint64](1)}, nil, "Added:3")
}

func TestRestoreResetsAndLists(t *testing.T) {
	s := &fakeStore{revision: 50}
	s.expect(t, FollowOptions{After: &s.revision, Synced: true}, func() {
		s.compacted = 2_000_001
		s.publish(2_000_001)
	}, "Reset:50 Listed:1 Synced:2000001")
}

func TestInterruptedListIsRepeatedAfterReset(t *testing.T) {
	s := &fakeStore{revision: 1}
	s.expect(t, FollowOptions{}, nil, "Listed:1")
	var next EventType
	s.feed.yield = func(e *Event, _ error) bool {
		next = e.Type
		return false
	}
	if err := s.feed.run(context.Background()); err != errLoopEnded || next != Reset {
		t.Fatalf("got %v, %v", next, err)
	}
}

func TestSlowReaderHasBoundedQueueAndMissesNothing(t *testing.T) {
	s, want := &fakeStore{revision: 1}, ""
	for revision := 2; revision < maxQueued+50; revision++ {
		want += fmt.Sprint(" Added:", revision)
	}
	s.expect(t, FollowOptions{SkipExisting: true}, func() {
		for revision := uint64(2); revision < maxQueued+50; revision++ {
			s.publish(revision)
		}
		if n := len(s.feed.inbox.queue); n > maxQueued {
			t.Errorf("%d messages are queued", n)
		}
	}, want[1:])
}

func TestPositionFileRepeatsWhatWasNotHandled(t *testing.T) {
	s, options := &fakeStore{revision: 1}, FollowOptions{Position: filepath.Join(t.TempDir(), "state", "cm"), Synced: true}
	s.expect(t, options, nil, "Listed:1")
	s.expect(t, options, func() { s.publish(2); s.publish(3) }, "Reset:0 Listed:1 Synced:1 Added:2 Added:3")
	s.expect(t, options, nil, "Added:3")
	if err := s.feed.Save(); err != nil {
		t.Fatal(err)
	}
	s.expect(t, options, func() { s.publish(4) }, "Added:4")
}

func TestPositionFileRefusesOtherContent(t *testing.T) {
	file := positionFile{filepath.Join(t.TempDir(), "position"), "pods.//"}
	for text, valid := range map[string]bool{`{"revision":"7"}`: true, `{"revision":7,"lane":"nodes.//"}`: false, `{}`: false, `7 x`: false} {
		if err := os.WriteFile(file.path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if revision, _, err := file.read(); (err == nil && *revision == 7) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTokens(t *testing.T) {
	if got := fmt.Sprintln(token(""), token("_"), token("a.b/c *é"), actorToken("user:a.b")); got != "_ %5F a/b%2Fc%20%2A%C3%A9 user:a%2Eb\n" {
		t.Error(got)
	}
}
