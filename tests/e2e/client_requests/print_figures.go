// The Go library's part in client_requests.sh, which describes it.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"

	"kubus.local/kubus"
)

func main() {
	cluster, err := kubus.Connect(context.Background(), os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for figures, err := range cluster.Requests(context.Background(), os.Args[2]) {
		if err != nil {
			log.Fatalf("%s: %v", kubus.Reason(err), err)
		}
		for _, row := range figures.Rows {
			var timed uint64
			for _, count := range row.Latencies {
				timed += count
			}
			fmt.Println(figures.Namespace+"/"+figures.Resource+"/"+figures.Name, figures.Node, cmp.Or(row.Pod, "-"), row.LastError,
				row.Statuses[1], row.Statuses[3], row.Statuses[4], timed)
		}
	}
}
