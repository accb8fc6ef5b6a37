// Stands in for the kubelets of all nodes. They adopt the Pods of the snapshot as they are, start
// new Pods, complete those of Jobs and end deleted ones. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/kit/client.h"
#include "services/controllers/nodelifecycle/prober.h"
#include "services/rehearsal/fork/precedents.h"

namespace kubus::rehearsal {

class Kubelets : public controllers::nodelifecycle::Prober {
 public:
  Kubelets(bus::Ports ports, const ClusterName& cluster, const Present& present, bool brisk);
  ~Kubelets() override;
  Kubelets(const Kubelets&) = delete;

  // Call with each change, once `present` has it. `before` or `now` may be empty.
  void on_change(const Object& before, const Object& now);
  // The node's kubelet stops for good.
  void stop(const std::string& node);
  // An address answers while one of its kubelets runs.
  std::unique_ptr<controllers::nodelifecycle::Probe> open(
      const controllers::nodelifecycle::ProbeTarget& target) override;

 private:
  struct Node;
  // A Pod that is not simply left as it is.
  struct Work {
    enum class Stage : uint8_t { kWaiting, kRunning, kEnded };
    Stage stage = Stage::kWaiting;
    Obstacles obstacles;  // that its status shows
    std::unique_ptr<bus::Timer> timer;
  };

  void adopt(const Object& pod);
  void send_heartbeats();
  // Returns null unless the node's kubelet runs and is ready.
  Node* working_node(std::string_view name);
  Object object_of(const Node& node) const;
  kit::Client& client_of(Node& node);
  void on_pod(const Object& before, const Object& now);
  void on_volume(const Object& volume);
  void on_move(const Object& object);
  void take_snapshot(const Object& object);
  void register_again(const Object& deleted);
  void release_volumes(Node& node);
  void retry_waiting(std::string_view ns);
  void admit(Node& node, const Object& pod);
  void step_soon(const ObjectKey& pod, bool works = false);
  void step(const ObjectKey& key);
  void start(Node& node, const Object& pod, Work& work);
  void end(Node& node, const Object& pod, Work& work);
  std::vector<std::string> addresses_for(Node& node, const Object& pod);
  boost::json::object status_on(const Node& node, const Object& pod, const PodRun& run) const;
  void report(Node& node, const Object& pod, const boost::json::object& status);

  bus::Ports ports_;
  bus::Subjects subjects_;
  ClusterName cluster_;
  const Present& present_;
  bool brisk_;  // see ForkOptions
  Precedents precedents_;
  std::map<std::string, std::unique_ptr<Node>, std::less<>> nodes_;
  std::map<ObjectKey, Work> work_;
  std::set<ObjectKey> waiting_;
  std::map<std::string, int> completions_;         // by the uid of the Job
  std::set<std::string, std::less<>> open_gates_;  // that some Pod of the snapshot has passed
  std::multimap<std::string, const Node*> by_address_;
  int fast_heartbeats_ = 0;  // that are still to be sent
  std::unique_ptr<bus::Timer> heartbeat_timer_;
};

}  // namespace kubus::rehearsal
