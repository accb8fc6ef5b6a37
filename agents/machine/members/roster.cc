#include "agents/machine/members/roster.h"

#include <algorithm>
#include <tuple>

#include "bus/machine_subjects.h"
#include "bus/member_subjects.h"

namespace kubus::machine {
namespace {

constexpr auto kSilentAfter = std::chrono::milliseconds(1500);

}  // namespace

Roster::Roster(bus::Ports ports, const bus::Subjects& subjects, std::function<void()> on_status)
    : ports_(ports) {
  subscriptions_.push_back(
      ports_.bus.subscribe(bus::member_statuses(subjects),
                           [this, on_status = std::move(on_status)](const bus::Message& message) {
                             auto status = decode_member_status(message.payload.view());
                             if (!status) return;
                             members_[status->id] = {*status, ports_.clock.now()};
                             if (on_status) on_status();
                           }));
  subscriptions_.push_back(
      ports_.bus.subscribe(bus::Pattern::given(bus::machine_status(subjects).str()),
                           [this](const bus::Message& message) {
                             if (auto status = decode_machine_status(message.payload.view()))
                               machines_[status->machine.name] = {*status, ports_.clock.now()};
                           }));
  subscriptions_.push_back(ports_.bus.watch_state([this](bus::BusState) {
    listened_ = false;
    listening_ = ports_.clock.after(kSilentAfter, [this] { listened_ = true; });
  }));
}

bool Roster::is_fresh(bus::Instant at) const {
  return ports_.clock.now() - at < kSilentAfter;
}

const MemberStatus* Roster::newest(const std::function<bool(const MemberStatus&)>& matches) const {
  auto rank = [](const MemberStatus& s) { return std::tuple(s.generation, s.term, s.revision); };
  const MemberStatus* out = nullptr;
  for (const auto& [id, received] : members_) {
    if (!is_fresh(received.at) || !matches(received.status)) continue;
    if (out == nullptr || rank(received.status) > rank(*out)) out = &received.status;
  }
  return out;
}

const MemberStatus* Roster::leader() const {
  return newest([](const MemberStatus& s) { return s.role == wire::MemberRole::Leader; });
}

const MemberStatus* Roster::member(uint64_t id) const {
  return newest([id](const MemberStatus& s) { return s.id == id; });
}

const MemberStatus* Roster::member(const std::string& name) const {
  return newest([&name](const MemberStatus& s) { return s.name == name; });
}

const MachineStatus* Roster::machine(const std::string& name) const {
  auto found = machines_.find(name);
  return found != machines_.end() && is_fresh(found->second.at) ? &found->second.status : nullptr;
}

std::vector<ListedMember> Roster::listed() const {
  const MemberStatus* source = leader();
  if (source == nullptr) source = newest([](const MemberStatus&) { return true; });
  return source ? source->members : std::vector<ListedMember>();
}

bool Roster::complete() const {
  auto reported = [this](const ListedMember& m) { return member(m.id) && machine(m.name); };
  return listened_ || (leader() != nullptr && std::ranges::all_of(listed(), reported));
}

}  // namespace kubus::machine
