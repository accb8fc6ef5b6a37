// The Go library's part in client_replays.sh, which describes it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"kubus.local/kubus"
)

func main() {
	ctx := context.Background()
	cluster, err := kubus.Connect(ctx, os.Args[1], kubus.Replay(os.Args[2]))
	if err != nil {
		log.Fatalf("%s: %v", kubus.Reason(err), err)
	}
	for event, err := range cluster.Follow(os.Args[3], kubus.FollowOptions{Namespace: "shop", Position: os.Args[4]}).Events(ctx) {
		if err != nil {
			log.Fatalf("%s: %v", kubus.Reason(err), err)
		}
		fmt.Println(event.Type, event.Name)
	}
}
