// Follows a lane of a Kubus cluster and prints each change, once and in order. A state file stores
// the position, where the program continues after a restart.
//
//	go run ./subscribe --credentials FILE --lane pods [--once N] [--state FILE] [--after REVISION]
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"path"
	"strconv"

	"kubus.local/kubus"
)

func main() {
	log.SetFlags(0)
	options := kubus.FollowOptions{SkipExisting: true}
	credentials := flag.String("credentials", "", "the user's credentials file")
	lane := flag.String("lane", "pods", "RESOURCE[.GROUP]")
	once := flag.Int("once", 0, "stop after this number of changes; 0: never")
	state := flag.String("state", "", "file that stores the last revision (default: subscribe-LANE.json)")
	flag.StringVar(&options.Namespace, "namespace", "", "only this one")
	flag.Func("after", "start after this `revision` if there is no state file", func(text string) error {
		revision, err := strconv.ParseUint(text, 10, 64)
		options.After = &revision
		return err
	})
	flag.Parse()
	options.Position = cmp.Or(*state, "subscribe-"+*lane+".json")

	ctx := context.Background()
	cluster, err := kubus.Connect(ctx, *credentials)
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	feed := cluster.Follow(*lane, options)
	for event, err := range feed.Events(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		if event.Type == kubus.Reset {
			log.Printf("events after revision %d were compacted; continuing with new ones", event.Revision)
			continue
		}
		fmt.Printf("%d  %s  %s  by %s\n", event.Revision, event.Type, path.Join(event.Namespace, event.Name), event.Actor)
		if *once--; *once == 0 {
			break
		}
	}
	if err := feed.Save(); err != nil {
		log.Fatal(err)
	}
}
