// Does what a machine of a replicated control plane needs beside its store: reports the machine,
// keeps the list of machines, the keys of Secrets and the settings that spread on disk,
// holds the API's address while its store leads or nobody else does so, and notices that it is no
// longer a member. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "agents/machine/members/api_address.h"
#include "agents/machine/members/roster.h"
#include "agents/machine/state/config.h"

namespace kubus::machine {

struct MemberKeeperOptions {
  Layout layout;
  std::string cluster;
  std::string secret;  // that all machines of the control plane have, and no node
  ControlPlane plane;
  MachineList machines;
  MachineStatus status;  // without the keys
};

struct MemberKeeperEdges {
  Disk& disk;
  ApiAddress::Lease lease;
  // Connects to another machine's bus server for nodes, as kPeerUser.
  std::function<std::shared_ptr<bus::Bus>(const std::string& url)> connect;
  std::function<void()> on_written;  // the components must be configured again
  std::function<void()> on_removed;  // the machine's components must stop
  // If set, returns the secrets that count instead of the option: first the one to use, and during
  // a rotation another to accept.
  std::function<std::vector<std::string>()> secrets = {};
  ApiAddress::Listen listen = {};  // without it, only a leader holds the address
};

class MemberKeeper {
 public:
  MemberKeeper(bus::Ports ports, MemberKeeperEdges edges, MemberKeeperOptions options);
  MemberKeeper(const MemberKeeper&) = delete;

 private:
  // A connection to a machine that isn't on the bus. It may have founded the control plane again.
  struct Peer {
    std::shared_ptr<bus::Bus> connection;
    std::unique_ptr<bus::Subscription> lists;
  };

  void on_tick_timeout();
  void on_member_status();
  void on_list(const bus::Message& message, bool from_peer);
  void on_keys(const bus::Message& message);
  bool leads() const;
  std::vector<Buffer> proofs_of(uint64_t epoch) const;
  void report();
  void share_former_settings();
  void share_stream_setting(ClusterConfig* config);
  void share_authentication(ClusterConfig* config);
  void publish_list();
  void keep(const MachineList& list);
  void check_membership();
  void save_member_id();
  void watch_silent_machines();
  void update_isolation();
  void update_address();
  bool may_stand_in() const;
  size_t rank() const;
  void leave(const std::string& reason);

  bus::Ports ports_;
  MemberKeeperEdges edges_;
  MemberKeeperOptions options_;
  bus::Subjects subjects_;
  Roster roster_;
  std::optional<ApiAddress> address_;
  std::string member_id_;  // "" : the leader hasn't listed this store yet
  bool id_unsaved_ = false;
  bus::Instant started_;
  std::optional<bus::Instant> unlisted_since_;
  std::map<std::string, Peer> peers_;  // by URL
  int64_t ticks_ = 0, ticks_without_leader_ = 0;
  bool left_ = false, follows_store_ = false;
  std::unique_ptr<bus::Subscription> lists_, keys_;
  std::unique_ptr<bus::Timer> tick_;
};

}  // namespace kubus::machine
