// Stands in for what a cluster runs on: provisioners and attachers of volumes, load balancers and
// the server of Queues. Loop thread only.
#pragma once

#include <set>

#include "bus/kit/recorder.h"
#include "services/cloud/volumes/volumes.h"
#include "services/rehearsal/fork/present.h"

namespace kubus::rehearsal {

class Platform : public cloud::Provisioner {
 public:
  Platform(bus::Ports ports, const ClusterName& cluster, const Present& present);
  Platform(const Platform&) = delete;

  // Call with each new version of an object.
  void on_object(const Object& object);

 private:
  void create(const Object& claim, const Object& storage_class, Created done) override;
  void remove(const Object& volume, std::function<void(Status)> done) override;
  // Returns whether the object shows a provisioner that wasn't known.
  bool learn_provisioner(const Object& object);
  void on_attachment(const Object& attachment);
  void on_queue(const Object& queue);

  const Present& present_;
  kit::Client client_, attacher_;
  kit::Informer unused_;  // cloud::Volumes reads neither Services nor Nodes
  kit::Recorder recorder_;
  cloud::Shared shared_;
  cloud::Volumes::Provisioners provisioners_;
  std::set<std::pair<std::string, std::string>> stuck_;  // namespaces and classes of claims
  std::optional<cloud::Volumes> volumes_;
};

}  // namespace kubus::rehearsal
