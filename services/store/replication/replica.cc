#include "services/store/replication/replica.h"

#include <algorithm>

#include "bus/member_subjects.h"

namespace kubus::store {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using wire::MemberRole;
using wire::RaftType;

constexpr bus::Duration kStatusInterval = milliseconds(200);
// An impaired member starts an election only after this time without a leader.
constexpr bus::Duration kImpairedWait = seconds(3);

Status check_membership(Membership membership) {
  if (membership == Membership::kRemoved)
    return Error(Code::kConflict, "this member was removed from the store; join again");
  if (membership == Membership::kSuperseded)
    return Error(Code::kConflict, "the store was recovered without this member; join again");
  return {};
}

}  // namespace

Result<std::unique_ptr<Replica>> Replica::open(bus::Ports ports, const ClusterName& cluster,
                                               ReplicaOptions options,
                                               std::unique_ptr<RaftLog> log) {
  if (Status s = check_membership(log->identity().membership); !s) return s.error();
  if (log->identity().id == 0) {
    if (Status s = log->set_identity({.id = ports.random.next() | 1}); !s) return s.error();
  }
  return std::unique_ptr<Replica>(new Replica(ports, cluster, std::move(options), std::move(log)));
}

Replica::Replica(bus::Ports ports, const ClusterName& cluster, ReplicaOptions options,
                 std::unique_ptr<RaftLog> log)
    : ports_(ports),
      subjects_(cluster),
      options_(std::move(options)),
      log_(std::move(log)),
      id_(log_->identity().id),
      consensus_(
          *log_,
          {options_.name, options_.election_timeout, static_cast<unsigned>(ports.random.next()),
           std::bind_front(&Replica::send, this), std::bind_front(&Replica::responds, this)}),
      delivered_(log_->base().index) {}

void Replica::start(ReplicaHandler handler) {
  handler_ = std::move(handler);
  now_ = leader_known_ = progress_at_ = ports_.clock.now();
  // It may have confirmed a lease just before it was restarted.
  abstain_until_ = now_ + options_.election_timeout;
  log_->start(ports_.workers, [this](const Status& s) {
    handle([&] { s ? consensus_.on_durable() : stop(s.error()); });
  });
  auto listen = [this](const std::string& subject, std::function<void(const Payload&)> f) {
    subscriptions_.push_back(
        ports_.bus.subscribe(bus::Pattern::given(subject),
                             [this, f](bus::Message m) { handle([&] { f(m.payload); }); }));
  };
  listen(bus::member_inbox(subjects_, options_.name, "log").str(), [this](const Payload& p) {
    if (auto message = decode_raft_message(p)) on_message(*std::move(message));
  });
  listen(bus::member_statuses(subjects_).str(), [this](const Payload& p) {
    if (auto status = decode_member_status(p)) on_status(*std::move(status));
  });
  listen(bus::member_command(subjects_).str(), [this](const Payload& p) { on_command(p); });
  handle([this] {
    consensus_.start();
    on_tick();
  });
}

// Raft's clock skips the time for which this process stood still: the messages that wait must count
// first. A slower clock only makes promises last longer.
void Replica::advance_clock() {
  bus::Instant before = std::exchange(now_, ports_.clock.now());
  consensus_.advance(std::min(now_ - before, 2 * options_.election_timeout / kTicksInTimeout));
}

void Replica::report() {
  if (stopped_) return;
  if (consensus_.commit() >= log_->last_index()) submit_waiting();
  if (!consensus_.status()) return stop(consensus_.status().error());
  bool was_leading = leadership_.has_value();
  if (leadership_ && (!consensus_.leads() || leadership_->term != consensus_.term())) {
    if (!leadership_->resigned) abstain_until_ = std::max(abstain_until_, reported_.lease);
    leadership_.reset();
    leader_.clear();
  }
  if (consensus_.leads() && !leadership_) begin_term();
  if (leadership_ && leadership_->resigned) hand_over();
  auto report_standing = [this] {
    if (Standing now = standing(); now != reported_) handler_.standing(reported_ = now);
  };
  report_standing();
  deliver();
  if (stopped_) return;
  report_standing();
  if (was_leading != leadership_.has_value()) publish_status();
}

void Replica::stop(Error error) {
  stopped_ = true;
  handler_.standing({});
  handler_.stopped(std::move(error));
}

void Replica::on_tick() {
  if (leadership_) give_way_if_impaired();
  bool waits = !consensus_.leads() && is_impaired() && now_ - leader_known_ < kImpairedWait;
  if (consensus_.leads() || (!waits && consensus_.timeout() == bus::Duration(0))) consensus_.tick();
  bus::Duration next = options_.election_timeout / kTicksInTimeout;
  if (!consensus_.leads() && !waits)
    next = std::clamp<bus::Duration>(consensus_.timeout(), milliseconds(1), next);
  timer_ = ports_.clock.after(next, [this] { handle([this] { on_tick(); }); });
  if (knows_leader()) leader_known_ = now_;
  if (may_change_members()) {
    if (auto members = leadership_->roster.next(roster_facts())) change_members(*members);
  }
  if (now_ < next_status_) return;
  const ListedMember* self = find_member(consensus_.members(), id_);
  if (self != nullptr && self->votes && consensus_.members_settled())
    set_membership(Membership::kEstablished);
  publish_status();
  trim();
}

// ---- messages ----

void Replica::send(const std::string& name, RaftMessage message) {
  if (message.type == RaftType::Append) message.stamp = now_.ns;
  flatbuffers::DetachedBuffer bytes = encode(message);
  ports_.bus.publish(bus::member_inbox(subjects_, name, "log"), {bytes.data(), bytes.size()});
}

bool Replica::responds(uint64_t id) const {
  return contacts_.heard_since(id, now_ + -options_.election_timeout);
}

void Replica::on_message(RaftMessage m) {
  bool of_leader = m.type == RaftType::Append || m.type == RaftType::Snapshot;
  if (m.to != id_) return;
  if (Identity identity = log_->identity(); identity.generation == 0 && of_leader) {
    identity.generation = m.generation;
    if (Status s = log_->set_identity(identity); !s) return stop(s.error());
  }
  if (m.generation != log_->identity().generation) return;
  contacts_.note(m.from, now_);
  if (of_leader && m.term >= consensus_.term()) return on_leader_message(std::move(m));
  if (m.type == RaftType::Seen && m.term == consensus_.term())
    contacts_.note_seen(m.from, {m.stamp});
  if (m.type == RaftType::Vote && !m.handed_over) {
    if (now_ < abstain_until_) return;
    consensus_.forget_leader();
  }
  consensus_.receive(std::move(m));
}

void Replica::on_leader_message(RaftMessage m) {
  leader_ = m.from_name;
  leader_heard_ = now_;
  if (m.type == RaftType::Snapshot && !log_->covers(m.index, m.index_term)) {
    copying_until_ = now_ + options_.election_timeout;
    return handler_.needs_copy(
        {m.from_name, m.from, {m.index, m.index_term, m.members_index, m.members}});
  }
  // Results wait for the disk; the leader's lease must not.
  RaftMessage seen{.type = RaftType::Seen,
                   .generation = m.generation,
                   .from = id_,
                   .to = m.from,
                   .from_name = options_.name,
                   .term = m.term,
                   .stamp = m.stamp};
  bool confirms = m.type == RaftType::Append &&
                  (m.term > consensus_.term() || consensus_.campaigns() ||
                   now_ - confirmed_at_ >= options_.election_timeout / kTicksInTimeout / 2);
  consensus_.receive(std::move(m));
  if (!confirms || !consensus_.status()) return;
  confirmed_at_ = now_;
  abstain_until_ = now_ + options_.election_timeout;
  send(leader_, std::move(seen));
}

void Replica::on_status(MemberStatus status) {
  const Identity& own = log_->identity();
  if (status.id == id_) return;
  if (own.generation != 0 && status.generation > own.generation)
    return set_membership(Membership::kSuperseded);
  bool current = status.generation == own.generation && status.term >= consensus_.term();
  if (current && status.role == MemberRole::Leader && status.members_settled &&
      own.membership == Membership::kEstablished && find_member(status.members, id_) == nullptr &&
      !knows_leader())
    return set_membership(Membership::kRemoved);
  if (status.generation == own.generation && !status.leader.empty()) leader_known_ = now_;
  statuses_.note(std::move(status), now_);
}

void Replica::set_membership(Membership membership) {
  Identity identity = log_->identity();
  identity.membership = membership;
  Status s = log_->set_identity(identity);
  if (s) s = check_membership(membership);
  if (!s) stop(s.error());
}

// ---- reporting ----

bool Replica::knows_leader() const {
  if (consensus_.leads()) return true;
  return !leader_.empty() && now_ - leader_heard_ < 2 * options_.election_timeout;
}

Standing Replica::standing() const {
  if (!leadership_ || !consensus_.leads()) {
    bool listed = find_member(consensus_.members(), id_) != nullptr;
    return {.no_majority = listed && !knows_leader() && now_ - leader_known_ >= kNoMajorityAfter};
  }
  if (leadership_->resigned || delivered_ < leadership_->barrier) return {};
  // A tenth is left for clocks that run at different speeds. In steps, to report less often.
  bus::Duration step = options_.election_timeout / kTicksInTimeout / 2;
  bus::Instant lease = contacts_.seen_by_majority(consensus_.members(), id_, now_) +
                       options_.election_timeout * 9 / 10;
  lease.ns -= lease.ns % step.count();
  return {.leads = leadership_->term,
          .lease = std::max(lease, reported_.lease),
          .must_resign = leadership_->must_resign};
}

void Replica::publish_status() {
  const Identity& own = log_->identity();
  const ListedMember* self = find_member(consensus_.members(), id_);
  MemberRole role = MemberRole::Follower;
  if (self != nullptr && !self->votes) role = MemberRole::Learner;
  if (consensus_.campaigns()) role = MemberRole::Candidate;
  // Its addition may have been undone.
  if (own.membership == Membership::kNew && (self == nullptr || !knows_leader()))
    role = MemberRole::Joining;
  if (consensus_.leads()) role = MemberRole::Leader;
  std::string leader = consensus_.leads() ? options_.name : knows_leader() ? leader_ : "";
  flatbuffers::DetachedBuffer bytes = encode(MemberStatus{
      options_.name, id_, own.generation, role, consensus_.term(), leader, consensus_.members(),
      consensus_.members_settled(), progress_.revision, now_ < copying_until_,
      progress_.table_writes, is_impaired(), kNewestFormat, progress_.history_room});
  ports_.bus.publish(bus::member_status(subjects_, options_.name), {bytes.data(), bytes.size()});
  next_status_ = now_ + kStatusInterval;
}

}  // namespace kubus::store
