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
	if len(os.Args) > 3 {
		printCalls(cluster)
		return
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

func printCalls(cluster *kubus.Cluster) {
	for figures, err := range cluster.Calls(context.Background(), os.Args[2]) {
		if err != nil {
			log.Fatalf("%s: %v", kubus.Reason(err), err)
		}
		for _, row := range figures.Rows {
			if row.PeerType == kubus.CallPeerService {
				fmt.Println(figures.Namespace+"/"+row.Workload, figures.Node, row.Peer, row.Port, row.Accepted, row.Rejected, row.Errors, row.Answers)
			}
		}
	}
}
