// The CSI volumes of this node's Pods: decides when each is set up or torn down, one attempt at a
// time for a volume, and repeats attempts that fail. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "agents/kubelet/csi/attempts.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class CsiVolumes {
 public:
  // All must outlive it.
  struct Edges {
    kit::Client& client;
    kit::Recorder& recorder;
    CsiPlugins& plugins;
    std::function<Object()> node;  // empty: not known yet
    // Called with the uid of a Pod for which mount() or release() has another result now.
    std::function<void(const std::string&)> changed;
  };

  // Reads the records of the volumes that were in use.
  CsiVolumes(bus::Ports ports, Edges edges, const std::string& node, const std::string& state_dir);
  void start();

  // Calls back, at once or later, with the path of the Pod's volume `name` on the node. `volume`:
  // the PersistentVolume of `claim`; empty for an inline volume. Attempts continue after an error.
  void mount(const Object& pod, const std::string& name, const std::string& claim,
             const Object& volume, std::function<void(Result<std::string>)> done);
  // Starts tearing down the volumes of a Pod in which nothing runs. Returns whether all are gone.
  bool release(const std::string& uid);
  bool has_volumes(const std::string& uid) const { return by_pod_.contains(uid); }
  // The uids of all Pods with volumes.
  std::set<std::string> pods() const;

  // After a restart, the volumes of a Pod are maintained from this call on.
  void on_pod(const Object& pod);
  // The claim has changed; `name` "" : any may have.
  void on_claim(std::string_view ns, std::string_view name);
  // Plugins get new tokens when they next publish a volume.
  void outdate_tokens() { tokens_.outdate_all(); }
  // The Node may have changed.
  void on_node();

 private:
  template <class F>
  void each_use_of(const std::string& uid, F f);
  template <class F>
  void wake_if(F concerned);
  void wake_attaching();
  void wake(const std::string& id, CsiUse& use);
  void step(const std::string& id);
  void finish(const std::string& id, const std::string& target, bool tore_down, CsiOutcome outcome);
  void remove_use(const std::string& id, const std::string& target);
  void report_in_use();

  bus::Ports ports_;
  Edges edges_;
  Lifetime lifetime_;
  CsiDrivers drivers_;
  CsiNodeReporter reporter_;
  TokenCache tokens_;
  CsiTools tools_;
  std::map<std::string, CsiVolume> volumes_;             // by storage::attachment_id()
  std::map<std::string, std::set<std::string>> by_pod_;  // their ids, by uid
  Revision node_revision_;
};

}  // namespace kubus::kubelet
