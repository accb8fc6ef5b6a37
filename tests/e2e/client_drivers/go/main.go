// The Go library's driver for tests/e2e/client_faults.sh. usage: driver CREDENTIALS POSITION_FILE NAME
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strings"
	"time"

	"kubus.local/kubus"
	"kubus.local/kubus/api"
)

func check(err error) {
	if err != nil {
		log.Fatalf("%s: %v", kubus.Reason(err), err)
	}
}

func main() {
	ctx, position, name := context.Background(), os.Args[2], os.Args[3]
	cluster, err := kubus.Connect(ctx, os.Args[1])
	check(err)
	check(cluster.Admit(ctx, name, func(_ context.Context, request *kubus.AdmissionRequest) (kubus.AdmissionResponse, error) {
		if request.Object.(*api.ConfigMap).Data["refuse"] == name {
			return kubus.AdmissionResponse{Message: "refused by " + name}, nil
		}
		return kubus.AdmissionResponse{Allowed: true, Patch: []kubus.PatchOperation{{Op: "add", Path: "/data/" + name, Value: "seen"}}}, nil
	}))
	out := json.NewEncoder(os.Stdout)
	for event, err := range cluster.Follow("configmaps", kubus.FollowOptions{Namespace: "faults", Position: position, Synced: true}).Events(ctx) {
		check(err)
		line := map[string]any{
			"type": event.Type, "revision": event.Revision, "name": event.Name, "actor": event.Actor,
			"changed": append([]string{}, event.Changed...), "object": event.Object,
		}
		if strings.HasPrefix(event.Name, "big-") {
			line["object"] = nil
		}
		check(out.Encode(line))
		if event.Type == kubus.Added && strings.HasPrefix(event.Name, "ask-") {
			answer := &api.ConfigMap{Metadata: api.ObjectMeta{Name: name + "-" + event.Name, Namespace: "answers"}, Data: event.Object.(*api.ConfigMap).Data}
			if _, err := cluster.Create(ctx, answer, kubus.WriteOptions{Causes: []uint64{event.Revision}}); kubus.Reason(err) != "AlreadyExists" {
				check(err)
			}
		}
		for event.Type == kubus.Added && event.Name == "pause" {
			if _, err := os.Stat(position + ".go"); err == nil {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}
