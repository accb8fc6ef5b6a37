#include "agents/machine/members/keeper.h"

#include <algorithm>
#include <filesystem>

#include "agents/machine/members/keys.h"
#include "agents/machine/state/authentication.h"
#include "bus/machine_subjects.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::machine {
namespace {

constexpr auto kTick = std::chrono::milliseconds(500);
// A former leader may report an old list until it learns of the new term.
constexpr auto kRemovedAfter = std::chrono::seconds(2);
// Long enough to learn from a silent machine that it has founded the control plane again.
constexpr auto kStartCaution = std::chrono::seconds(3);
constexpr auto kIsolatedAfter = std::chrono::seconds(10);

bus::Pattern exactly(const bus::Subject& subject) {
  return bus::Pattern::given(subject.str());
}

}  // namespace

MemberKeeper::MemberKeeper(bus::Ports ports, MemberKeeperEdges edges, MemberKeeperOptions options)
    : ports_(ports),
      edges_(std::move(edges)),
      options_(std::move(options)),
      subjects_(ClusterName(options_.cluster)),
      roster_(ports_, subjects_, [this] { on_member_status(); }),
      started_(ports_.clock.now()) {
  if (!options_.plane.api_address.empty())
    address_.emplace(ports_, edges_.lease, edges_.listen, options_.plane.api_address);
  if (auto id = read_file(PlaneFiles(options_.layout).member_id())) member_id_ = *id;
  lists_ = ports_.bus.subscribe(exactly(bus::machine_list(subjects_)),
                                [this](const bus::Message& m) { on_list(m, false); });
  keys_ = ports_.bus.subscribe(exactly(bus::machine_keys(subjects_)),
                               [this](const bus::Message& m) { on_keys(m); });
  on_tick_timeout();
}

void MemberKeeper::on_tick_timeout() {
  tick_ = ports_.clock.after(kTick, [this] { on_tick_timeout(); });
  share_former_settings();
  report();
  if (++ticks_ % 2 == 0 && leads()) publish_list();
  // The last process may have ended between a change of a file and its signal.
  if (ticks_ == kStartCaution / kTick) edges_.on_written();
  if (id_unsaved_) save_member_id();
  watch_silent_machines();
  update_isolation();
  update_address();
  if (address_ && may_stand_in()) address_->stand_in(rank());
}

void MemberKeeper::on_member_status() {
  check_membership();
  update_address();
}

void MemberKeeper::on_list(const bus::Message& message, bool from_peer) {
  auto list = decode_machine_list(message.payload.view());
  auto proof = decode_proof(message.payload.view());
  if (!list || !proof || std::ranges::count(proofs_of(list->epoch), *proof) == 0) return;
  if (list->epoch > options_.machines.epoch)
    return leave("it was recovered or restored on " + list->machines.front().name);
  if (!from_peer && list->epoch == options_.machines.epoch) keep(*list);
}

void MemberKeeper::on_keys(const bus::Message& message) {
  auto file = decode_key_file(message.payload.view());
  if (!file) return;
  if (Status s = accept_keys(options_.layout, *file, edges_.disk); !s)
    ports_.log.error("keys not replaced: " + s.error().message);
  report();
}

bool MemberKeeper::leads() const {
  const MemberStatus* leader = roster_.leader();
  return !left_ && leader != nullptr && std::to_string(leader->id) == member_id_;
}

std::vector<Buffer> MemberKeeper::proofs_of(uint64_t epoch) const {
  std::vector<Buffer> out;
  for (const std::string& secret :
       edges_.secrets ? edges_.secrets() : std::vector<std::string>{options_.secret}) {
    auto digest = secrets::sha256(as_bytes(std::to_string(epoch)), as_bytes(secret));
    out.emplace_back(digest.begin(), digest.end());
  }
  return out;
}

void MemberKeeper::report() {
  auto keys = read_keys(options_.layout);
  options_.status.keys = keys ? key_ids(*keys) : std::vector<uint64_t>();
  ports_.bus.publish(bus::machine_status(subjects_), encode(options_.status));
}

// The ClusterSettings exist only once all members are upgraded. Until then, settings spread as
// machines of 0.2.0 expect it. After a failed write, the next tick tries again.
void MemberKeeper::share_former_settings() {
  if (follows_store_) return;
  auto config = read_config(options_.layout);
  if (!config) return;
  follows_store_ = config->follows_store;
  if (follows_store_) {
    options_.status.settings = options_.status.authentication = "";
    options_.status.stream = {};
    return;
  }
  share_stream_setting(&*config);
  share_authentication(&*config);
}

void MemberKeeper::share_stream_setting(ClusterConfig* config) {
  StreamSetting latest = options_.status.stream = {
      config->stream_changed, config->stream, config->stream_max_bytes, config->stream_deleted};
  for (const PlaneMachine& machine : options_.machines.machines) {
    const MachineStatus* status = roster_.machine(machine.name);
    if (status == nullptr) continue;
    uint64_t deleted = std::max(latest.deleted, status->stream.deleted);
    latest = std::max(latest, status->stream);
    latest.deleted = deleted;
  }
  if (latest == options_.status.stream) return;
  config->stream_changed = latest.changed;
  config->stream = latest.enabled;
  config->stream_max_bytes = latest.max_bytes;
  config->stream_deleted = latest.deleted;
  if (edges_.disk.write(options_.layout.config(), config_files(*config)["config.json"], 0644))
    edges_.on_written();
}

void MemberKeeper::share_authentication(ClusterConfig* config) {
  options_.status.authentication = shared_settings(*config);
  std::string source;
  for (const PlaneMachine& machine : options_.machines.machines) {
    const MachineStatus* status = roster_.machine(machine.name);
    if (status && adopt_shared_settings(status->authentication, config)) source = machine.name;
  }
  if (source.empty() ||
      !edges_.disk.write(options_.layout.config(), config_files(*config)["config.json"], 0644))
    return;
  ports_.log.info("took the settings of authentication from " + source);
  edges_.on_written();
}

void MemberKeeper::publish_list() {
  const MemberStatus* leader = roster_.leader();
  if (leader == nullptr) return;
  MachineList list = options_.machines;
  std::erase_if(list.machines, [&](const PlaneMachine& m) { return !leader->find(m.name); });
  for (const ListedMember& member : leader->members) {
    const MachineStatus* status = roster_.machine(member.name);
    if (status == nullptr) continue;
    auto known = std::ranges::find(list.machines, member.name, &PlaneMachine::name);
    (known == list.machines.end() ? list.machines.emplace_back() : *known) = status->machine;
  }
  if (std::vector<Buffer> proofs = proofs_of(list.epoch); !proofs.empty())
    ports_.bus.publish(bus::machine_list(subjects_), encode(list, proofs.front()));
}

void MemberKeeper::keep(const MachineList& list) {
  if (list == options_.machines) return;
  if (Status s = write_machine_list(options_.layout, list, edges_.disk); !s)
    return ports_.log.error(s.error().message);
  options_.machines = list;
  ports_.log.info("machines of the control plane: " + std::to_string(list.machines.size()));
  edges_.on_written();
}

void MemberKeeper::check_membership() {
  const MemberStatus* leader = roster_.leader();
  if (leader == nullptr || !leader->members_settled) return unlisted_since_.reset();
  const ListedMember* listed = leader->find(options_.plane.member);
  if (member_id_.empty()) {
    // The leader may still list a predecessor with this name, which is silent.
    if (listed == nullptr || roster_.member(listed->id) == nullptr) return;
    member_id_ = std::to_string(listed->id);
    save_member_id();
  }
  if (listed != nullptr && std::to_string(listed->id) == member_id_) return unlisted_since_.reset();
  if (!unlisted_since_) unlisted_since_ = ports_.clock.now();
  if (ports_.clock.now() - *unlisted_since_ >= kRemovedAfter) leave("its member was removed");
}

// Without the file, the next process wouldn't notice a removal.
void MemberKeeper::save_member_id() {
  Status s = edges_.disk.write(PlaneFiles(options_.layout).member_id(), member_id_, kSecretMode);
  if (!s && !id_unsaved_) ports_.log.error(s.error().message);
  id_unsaved_ = !s;
}

void MemberKeeper::watch_silent_machines() {
  std::map<std::string, Peer> watched;
  for (const PlaneMachine& machine : options_.machines.machines) {
    if (machine.name == options_.plane.member || roster_.machine(machine.name) != nullptr) continue;
    std::string url = machine.nodes_url();
    Peer& peer = watched[url] = std::move(peers_[url]);
    if (peer.connection) continue;
    peer.connection = edges_.connect(url);
    peer.lists = peer.connection->subscribe(exactly(bus::machine_list(subjects_)),
                                            [this](const bus::Message& m) { on_list(m, true); });
  }
  peers_ = std::move(watched);
}

// Counts ticks: a process that was stalled has not listened for a leader meanwhile.
void MemberKeeper::update_isolation() {
  std::string path = PlaneFiles(options_.layout).isolated();
  if (roster_.leader() != nullptr) {
    ticks_without_leader_ = 0;
    std::error_code ignored;
    if (std::filesystem::remove(path, ignored)) edges_.on_written();
  } else if (++ticks_without_leader_ * kTick > kIsolatedAfter && !exists(path)) {
    if (Status s = edges_.disk.write(path, "", kSecretMode); !s)
      return ports_.log.error(s.error().message);
    ports_.log.warn("no leader is reachable; nodes must use another machine");
    edges_.on_written();
  }
}

void MemberKeeper::update_address() {
  if (!address_ || may_stand_in()) return;
  bool cautious = !peers_.empty() && ports_.clock.now() - started_ < kStartCaution;
  if (leads() && !cautious) return address_->hold();
  address_->release();
}

bool MemberKeeper::may_stand_in() const {
  return edges_.listen && !left_ && roster_.leader() == nullptr;
}

// Returns how many machines that this one hears are older.
size_t MemberKeeper::rank() const {
  const std::vector<PlaneMachine>& all = options_.machines.machines;
  auto own = std::ranges::find(all, options_.plane.member, &PlaneMachine::name);
  return static_cast<size_t>(std::count_if(
      all.begin(), own, [this](const PlaneMachine& m) { return roster_.machine(m.name); }));
}

void MemberKeeper::leave(const std::string& reason) {
  if (std::exchange(left_, true)) return;
  ports_.log.error("this machine is no longer part of the control plane: " + reason);
  update_address();
  if (Status s = edges_.disk.write(PlaneFiles(options_.layout).removed(), reason, kSecretMode); !s)
    ports_.log.error(s.error().message);
  edges_.on_removed();
}

}  // namespace kubus::machine
