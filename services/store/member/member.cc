#include "services/store/member/member.h"

#include <algorithm>

#include "bus/member_subjects.h"
#include "schemas/bus/members.h"
#include "services/store/custom/keeper.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kConfirmInterval = std::chrono::milliseconds(50);
constexpr size_t kConfirmBytes = 512 << 10;
constexpr bus::Duration kCloseStep = std::chrono::seconds(1);

}  // namespace

Member::Member(MemberPorts ports, const ClusterName& cluster, std::string name)
    : ports_(std::move(ports)), subjects_(cluster), name_(std::move(name)) {}

Result<std::unique_ptr<Member>> Member::open(MemberPorts ports, const StoreOptions& store,
                                             const ReplicaOptions& replica,
                                             std::unique_ptr<Engine> engine,
                                             std::unique_ptr<RaftLog> log) {
  std::unique_ptr<Member> out(new Member(std::move(ports), store.cluster, replica.name));
  Member* m = out.get();
  auto opened_replica = Replica::open(m->ports_.replica, store.cluster, replica, std::move(log));
  if (!opened_replica) return opened_replica.error();
  m->replica_ = *std::move(opened_replica);
  auto journal = std::make_unique<LogJournal>([m](uint64_t term, Payload record) {
    m->ports_.to_replica([m, term, record] { m->replica_->append(term, record); });
  });
  m->journal_ = journal.get();
  const Engine& tables = *engine;
  auto opened_store = Store::open(m->ports_.store, store, std::move(engine), std::move(journal));
  if (!opened_store) return opened_store.error();
  m->store_ = *std::move(opened_store);
  m->sender_ = std::make_unique<TablesSender>(
      m->ports_.store, m->subjects_, m->name_, m->replica_->id(), tables,
      [m] { m->ports_.to_replica([m] { m->replica_->hold_log(); }); });
  m->start();
  return out;
}

void Member::start() {
  store_->executor().set_members_behind([this] { return members_behind(); });
  store_->executor().set_members_outdated(std::bind_front(&Member::members_outdated, this));
  store_->state().set_members_read(
      [this](uint32_t format) { return members_outdated(format).empty(); });
  store_->state().set_written_everywhere([this] { return written_everywhere(); });
  store_->state().set_members_room([this] { return smallest_room(); });
  store_->definition_keeper().set_all_upgraded([this] { return all_upgraded(); });
  receiver_ = std::make_unique<TablesReceiver>(ports_.store, subjects_, name_, ports_.open_copy,
                                               std::bind_front(&Member::end, this));
  passed_reads_ = std::make_unique<PassedReads>(ports_.store, subjects_, name_, *store_, statuses_);
  status_subscription_ =
      ports_.store.bus.subscribe(bus::member_statuses(subjects_), [this](bus::Message m) {
        if (auto status = decode_member_status(m.payload)) on_status(*std::move(status));
      });
  auto on_store_loop = [this](auto f) {
    return [this, f](auto value) {
      ports_.to_store([this, f, value = std::move(value)] {
        if (!ended_) f(value);
      });
    };
  };
  ReplicaHandler handler{on_store_loop([this](const Standing& s) { on_standing(s); }),
                         on_store_loop([this](const Delivery& d) { on_committed(d); }),
                         on_store_loop([this](const CopySource& s) { receiver_->begin(s); }),
                         on_store_loop([this](const Error& e) { end(e); })};
  ports_.to_replica([this, handler] { replica_->start(handler); });
  on_tick();
}

void Member::on_standing(const Standing& standing) {
  no_majority_ = standing.no_majority;
  if (standing.leads == 0 || standing.leads == resigned_term_) return follow();
  set_duty(Duty::kLead, standing.leads);
  store_->executor().set_lease(standing.lease);
  if (standing.must_resign) resign();
}

// Requests arrive on the store's connection: if that reaches a leader, they are the leader's.
void Member::follow() {
  bus::Instant now = ports_.store.clock.now();
  if (!ports_.store.bus.connected()) leader_known_ = now;
  bool alone = no_majority_ && now - leader_known_ >= kNoMajorityAfter;
  set_duty(alone ? Duty::kNoMajority : Duty::kFollow, 0);
}

void Member::set_duty(Duty duty, uint64_t term) {
  if (duty == duty_ && term == term_) return;
  if (duty_ == Duty::kLead) ports_.store.log.info("no longer leads");
  if (duty == Duty::kNoMajority)
    ports_.store.log.warn("no leader: a majority of the members can't be reached; serving reads");
  duty_ = duty;
  journal_->set_term(term_ = term);
  store_->set_duty(duty);
}

void Member::resign() {
  if (duty_ != Duty::kLead) return;
  resigned_term_ = term_;
  set_duty(Duty::kFollow, 0);
  ports_.to_replica([this, term = resigned_term_] { replica_->resign(term); });
}

void Member::on_committed(const Delivery& delivery) {
  if (Status s = journal_->deliver(delivery); !s) return end(s.error());
  if (journal_->unconfirmed_bytes() >= kConfirmBytes) confirm();
  passed_reads_->run_due();
}

void Member::confirm() {
  Progress progress = journal_->take_progress();
  progress.history_room = store_->state().stats().history_room;
  progress.impaired = store_->state().is_impaired() || !ports_.store.bus.connected() ||
                      (ports_.api_is_down && ports_.api_is_down());
  ports_.to_replica([this, progress] { replica_->confirm(progress); });
}

void Member::on_tick() {
  timer_ = ports_.store.clock.after(kConfirmInterval, [this] { on_tick(); });
  if (duty_ != Duty::kLead) follow();
  confirm();
  passed_reads_->run_due();
}

void Member::on_status(MemberStatus status) {
  bool is_new_leader = status.role == wire::MemberRole::Leader && status.term > leader_term_;
  if (is_new_leader) {
    leader_term_ = status.term;
    ++leader_changes_;
  }
  if (!status.leader.empty()) leader_known_ = ports_.store.clock.now();
  if (duty_ == Duty::kNoMajority) follow();
  statuses_.note(std::move(status), ports_.store.clock.now());
  if (is_new_leader && closed_ && leader_term_ > resigned_term_) std::exchange(closed_, nullptr)();
}

void Member::end(Result<LogBase> why) {
  if (std::exchange(ended_, true)) return;
  set_duty(Duty::kFollow, 0);
  timer_.reset();
  ports_.ended(std::move(why));
}

// The tables get the audit's last rows first, while it still serves.
void Member::close(std::function<void()> done) {
  auto once = std::make_shared<std::function<void()>>(std::move(done));
  auto hand_over = [this, once] {
    if (!*once) return;
    auto finish = std::exchange(*once, nullptr);
    if (duty_ != Duty::kLead || stats().responding < 2) return finish();
    closed_ = finish;
    resign();
    close_timer_ = ports_.store.clock.after(kCloseStep, [this] {
      if (closed_) std::exchange(closed_, nullptr)();
    });
  };
  close_timer_ = ports_.store.clock.after(kCloseStep, hand_over);
  store_->state().flush([this, hand_over](const Status&) {
    close_timer_ = ports_.store.clock.after(bus::Duration(0), hand_over);
  });
}

std::pair<const MemberStatus*, std::vector<const MemberStatus*>> Member::listed_statuses() const {
  std::vector<const MemberStatus*> all = statuses_.recent(ports_.store.clock.now());
  auto found = std::ranges::find(all, replica_->id(), &MemberStatus::id);
  if (found == all.end()) return {};
  const MemberStatus* own = *found;
  std::erase_if(all,
                [&](const MemberStatus* s) { return find_member(own->members, s->id) == nullptr; });
  return {own, all};
}

uint64_t Member::written_everywhere() const {
  auto [own, listed] = listed_statuses();
  if (own == nullptr || listed.empty() || listed.size() < own->members.size()) return 0;
  return std::ranges::min(listed, {}, &MemberStatus::table_writes)->table_writes;
}

uint64_t Member::smallest_room() const {
  uint64_t room = UINT64_MAX;
  for (const MemberStatus* status : listed_statuses().second) {
    // The history of a member that is being copied is on its disk twice.
    if (status->history_room != 0 && !status->copying) room = std::min(room, status->history_room);
  }
  return room;
}

// Members of earlier releases report no room.
bool Member::all_upgraded() const {
  auto [own, listed] = listed_statuses();
  return own != nullptr && listed.size() == own->members.size() &&
         std::ranges::all_of(listed, [](const MemberStatus* s) { return s->history_room != 0; });
}

std::vector<std::string> Member::members_behind() const {
  auto [own, listed] = listed_statuses();
  if (own == nullptr) return {};
  std::vector<std::string> names;
  for (const ListedMember& member : own->members) {
    auto status = std::ranges::find(listed, member.id, &MemberStatus::id);
    if (status == listed.end() || (*status)->impaired || (*status)->copying ||
        (*status)->revision + wire::kMaxMemberLag < own->revision)
      names.push_back(member.name);
  }
  return names;
}

std::vector<std::string> Member::members_outdated(uint32_t format) const {
  auto [own, listed] = listed_statuses();
  if (own == nullptr) return {name_};
  std::vector<std::string> names;
  for (const ListedMember& member : own->members) {
    auto status = std::ranges::find(listed, member.id, &MemberStatus::id);
    if (status == listed.end() || (*status)->format < format) names.push_back(member.name);
  }
  return names;
}

MemberStats Member::stats() const {
  MemberStats out{.leads = duty_ == Duty::kLead,
                  .leader_changes = leader_changes_,
                  .passed_reads = passed_reads_->answered()};
  auto [own, listed] = listed_statuses();
  if (own == nullptr) return out;
  out.has_leader = !own->leader.empty();
  out.members = own->members.size();
  out.responding = listed.size();
  uint64_t newest = 0;
  for (const MemberStatus* status : listed) newest = std::max(newest, status->revision);
  for (const MemberStatus* status : listed) out.lag[status->name] = newest - status->revision;
  return out;
}

}  // namespace kubus::store
