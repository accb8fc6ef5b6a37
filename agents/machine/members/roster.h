// The latest statuses of the store's members and of their machines. A status counts for 1.5 s.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "agents/machine/members/messages.h"
#include "bus/ports/ports.h"

namespace kubus::machine {

class Roster {
 public:
  // `on_status` is called after each status of a member.
  Roster(bus::Ports ports, const bus::Subjects& subjects, std::function<void()> on_status = {});
  Roster(const Roster&) = delete;

  // These return null if there is no such status. Pointers are valid until the loop runs again.
  const MemberStatus* leader() const;
  const MemberStatus* member(uint64_t id) const;
  const MemberStatus* member(const std::string& name) const;
  const MachineStatus* machine(const std::string& name) const;
  // As the leader lists them or, without one, the member with the newest log.
  std::vector<ListedMember> listed() const;
  // Whether the leader and all listed members and machines have reported, or have had the time to.
  bool complete() const;
  // Whether the machine has had the time to report, and hasn't.
  bool is_silent(const std::string& name) const { return listened_ && machine(name) == nullptr; }

 private:
  template <class T>
  struct Received {
    T status;
    bus::Instant at;
  };
  bool is_fresh(bus::Instant at) const;
  const MemberStatus* newest(const std::function<bool(const MemberStatus&)>& matches) const;

  bus::Ports ports_;
  std::map<uint64_t, Received<MemberStatus>> members_;
  std::map<std::string, Received<MachineStatus>> machines_;
  bool listened_ = false;
  std::unique_ptr<bus::Timer> listening_;
  std::vector<std::unique_ptr<bus::Subscription>> subscriptions_;
};

}  // namespace kubus::machine
