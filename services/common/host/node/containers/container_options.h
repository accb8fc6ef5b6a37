// How Pods get the life of Docker's containers: own files that outlive a run, stops and restarts on
// request, and a volume for each replica. See also pod_options.h.
#pragma once

#include <string>
#include <string_view>

namespace kubus::containers {

// Of a Pod, "true": each run of a container gets the files that the run before it has written.
inline constexpr const char* kKeepContainerFiles = "kubus.io/keep-container-files";

// Returns the annotation of a Pod that stops the container while it is "true".
inline std::string stop_annotation(std::string_view container) {
  return std::string("stop.kubus.io/").append(container);
}
// Returns the annotation of a Pod with the containerID of a run. That run is stopped, and the
// container runs again whatever its policy.
inline std::string restart_annotation(std::string_view container) {
  return std::string("restart.kubus.io/").append(container);
}
// Of a Pod: the grace period of these stops, instead of the Pod's.
inline constexpr const char* kStopSeconds = "kubus.io/stop-seconds";
// The reason in the state of a container that one of these annotations has stopped.
inline constexpr const char* kStoppedReason = "Stopped";

// Of a Pod: its number among the replicas, from 1. If the template of a ReplicaSet has it, no two
// of the set's Pods have the same number while they may run.
inline constexpr const char* kReplica = "kubus.io/replica";
// The variable with that number, and the start of a subPathExpr that is filled from the image.
inline constexpr const char* kReplicaVariable = "KUBUS_REPLICA";
inline constexpr std::string_view kReplicaFolder = "$(KUBUS_REPLICA)";

// Of a Pod, {"CONTAINER": {"PATH": "CLAIM/SUBPATH"}}: at the Pod's end, its node saves the files of
// these image volumes and emptyDirs. They fill that place instead of an image's files.
inline constexpr const char* kCarryVolumes = "kubus.io/carry-volumes";

// Of a Pod, "true": at its end, its node saves the writable layers of its containers for ten
// minutes. The next container of that name, replica and image in the namespace starts with one, if
// its Pod has kKeepContainerFiles.
inline constexpr const char* kCarryLayers = "kubus.io/carry-layers";

// As the command of a request for a log, these ask for the container's volumes that end with it or
// its Pod. The answer is {"PATH": WRITTEN}. Earlier releases send the log.
inline constexpr const char* kListImageVolumes = "image-volumes";  // WRITTEN is always false
inline constexpr const char* kCheckTransientVolumes = "transient-volumes";  // also emptyDirs

// Of a Pod, "true": its node only pulls the images. Each container then waits with
// kDescribedReason, and with the message {"digests": […], "config": {…}}. An imported image has no
// digests, and only containerd gives a config.
inline constexpr const char* kDescribeImages = "kubus.io/describe-images";
inline constexpr const char* kDescribedReason = "Described";
// The fields of that config. The others, such as Env, are left out because they can hold passwords.
inline constexpr const char* kDescribedFields[] = {
    "Volumes", "ExposedPorts", "Healthcheck", "User", "Entrypoint", "Cmd", "Shell"};

// Of a Pod, "true": a command waits for it and reports its failure, so that is no Problem.
inline constexpr const char* kAttended = "kubus.io/attended";

}  // namespace kubus::containers
