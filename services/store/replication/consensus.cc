#include "services/store/replication/consensus.h"

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "services/store/replication/libraft.h"

namespace kubus::store {
namespace {

using std::chrono::milliseconds;
using wire::RaftType;

// To one member, without its confirmation. They must cross a route within its write deadline.
constexpr unsigned kEntriesInFlight = 32;
// libraft sends a member whose position is unknown at most one message in this time.
constexpr unsigned kHeartbeatMs = 50;
constexpr size_t kAppendBytes = 512 << 10;
constexpr unsigned char kResultVersion = 2;

raft_buffer buffer_of(const Payload& data) {
  return {const_cast<uint8_t*>(data.data()), data.size()};
}

// libraft reads the data of lists of members only, and frees `batch` if it keeps no entry.
std::vector<raft_entry> raft_entries(std::span<const LogEntry> entries, void* batch) {
  std::vector<raft_entry> out;
  out.reserve(entries.size());
  for (const LogEntry& e : entries)
    out.push_back({e.term, static_cast<raft_entry_type>(e.type), buffer_of(e.data), batch});
  return out;
}

raft_configuration configuration_of(const Payload& members) {
  raft_configuration out{};
  raft_buffer bytes = buffer_of(members);
  KUBUS_CHECK(raft_configuration_decode(&bytes, &out) == 0);
  return out;
}

raft_snapshot_metadata metadata_of(const LogBase& base) {
  return {base.index, base.term, configuration_of(base.members), base.members_index};
}

raft_event event_of(raft_event_type type) {
  raft_event event{};
  event.type = type;
  return event;
}

raft_message raft_message_of(const RaftMessage& m) {
  raft_message out{};
  out.type = static_cast<raft_message_type>(m.type);
  out.server_id = m.from;
  out.server_address = m.from_name.c_str();
  switch (m.type) {
    case RaftType::Append:
      out.append_entries = {0, m.term, m.index, m.index_term, m.commit, nullptr, 0};
      break;
    case RaftType::AppendResult:
      out.append_entries_result = {kResultVersion, m.term, m.rejected, m.index, 0, 0};
      break;
    case RaftType::Vote:
      out.request_vote = {kResultVersion, m.term,        m.from,    m.index,
                          m.index_term,   m.handed_over, m.pre_vote};
      break;
    case RaftType::VoteResult:
      out.request_vote_result = {kResultVersion, m.term, m.granted, m.pre_vote, 0, 0};
      break;
    default:
      KUBUS_CHECK(m.type == RaftType::TimeoutNow);
      out.timeout_now = {0, m.term, m.index, m.index_term};
  }
  return out;
}

}  // namespace

Consensus::Consensus(RaftLog& log, ConsensusOptions options)
    : log_(log), options_(std::move(options)), raft_(std::make_unique<raft>()) {
  KUBUS_CHECK(raft_init(raft_.get(), nullptr, nullptr, log.identity().id, options_.name.c_str()) ==
              0);
  raft_seed(raft_.get(), options_.seed);
  raft_set_election_timeout(raft_.get(),
                            static_cast<unsigned>(options_.election_timeout / milliseconds(1)));
  raft_set_heartbeat_timeout(raft_.get(), kHeartbeatMs);
  raft_set_max_inflight_entries(raft_.get(), kEntriesInFlight);
  raft_set_pre_vote(raft_.get(), true);
}

Consensus::~Consensus() {
  raft_close(raft_.get(), nullptr);
}

void Consensus::start() {
  const LogBase& base = log_.base();
  std::vector<LogEntry> entries;
  for (uint64_t i = base.index + 1; i <= log_.last_index(); ++i) {
    bool members = log_.type_at(i) == EntryType::kMembers;
    entries.push_back(members ? *log_.entry(i) : LogEntry{log_.term_at(i), log_.type_at(i)});
  }
  std::vector<raft_entry> all = raft_entries(entries, nullptr);
  raft_snapshot_metadata snapshot = base.index > 0 ? metadata_of(base) : raft_snapshot_metadata{};
  raft_event event = event_of(RAFT_START);
  event.start = {log_.identity().term,
                 log_.identity().voted_for,
                 base.index > 0 ? &snapshot : nullptr,
                 base.index + 1,
                 all.data(),
                 static_cast<unsigned>(all.size())};
  KUBUS_CHECK(step(event) || !status_);
}

// ---- one step of the core ----

bool Consensus::step(raft_event event, std::span<const LogEntry> entries) {
  if (!status_) return false;
  event.time = static_cast<raft_time>(now_ / milliseconds(1));
  raft_update update{};
  int code = raft_step(raft_.get(), &event, &update);
  if (code == RAFT_NOTLEADER || code == RAFT_CANTCHANGE) return false;
  if (code != 0) {
    status_ = Error(Code::kInternal, std::string("the log contradicts the leader's (") +
                                         raft_strerror(code) + "); replace this member");
    return false;
  }
  Identity identity = log_.identity();
  identity.term = raft_current_term(raft_.get());
  identity.voted_for = raft_voted_for(raft_.get());
  status_ = log_.set_identity(identity);
  if ((update.flags & (RAFT_UPDATE_ENTRIES)) != 0) store(update, event, entries);
  read_members();
  for (unsigned i = 0; i < update.messages.n && status_; ++i) send(update.messages.batch[i]);
  if (!members_settled() && raft_->configuration_uncommitted_index <= commit()) commit_members();
  return status_.ok();
}

void Consensus::store(const raft_update& update, const raft_event& event,
                      std::span<const LogEntry> entries) {
  const raft_entry& first = update.entries.batch[0];
  LogEntry barrier{first.term, EntryType::kBarrier};
  bool own_barrier = &first == &raft_->barrier;
  if (event.type == RAFT_RECEIVE || own_barrier) raft_free(first.batch);
  if (status_)
    log_.append(update.entries.index,
                own_barrier ? std::span(&barrier, 1) : entries.last(update.entries.n));
}

void Consensus::commit_members() {
  raft_event event = event_of(RAFT_CONFIGURATION);
  event.configuration.index = raft_->configuration_uncommitted_index;
  if (!status_) return;
  event.configuration.conf = configuration_of(log_.entry(event.configuration.index)->data);
  step(event);
}

void Consensus::read_members() {
  const raft_configuration& list = raft_->configuration;
  members_.resize(list.n);
  for (unsigned i = 0; i < list.n; ++i) {
    members_[i].id = list.servers[i].id;
    members_[i].name = list.servers[i].address;
    members_[i].votes = list.servers[i].role == RAFT_VOTER;
  }
}

// ---- sending ----

RaftMessage Consensus::message_to(uint64_t id, RaftType type) const {
  return {.type = type,
          .generation = log_.identity().generation,
          .from = log_.identity().id,
          .to = id,
          .from_name = options_.name,
          .term = term()};
}

void Consensus::send(const raft_message& m) {
  RaftMessage out = message_to(m.server_id, static_cast<RaftType>(m.type));
  switch (m.type) {
    case RAFT_APPEND_ENTRIES:
      out.index = m.append_entries.prev_log_index;
      out.commit = m.append_entries.leader_commit;
      return send_entries(m.server_address, std::move(out),
                          options_.responds(m.server_id) ? m.append_entries.n_entries : 0);
    case RAFT_APPEND_ENTRIES_RESULT:
      out.rejected = m.append_entries_result.rejected;
      out.index = m.append_entries_result.last_log_index;
      break;
    case RAFT_REQUEST_VOTE:
      out.term = m.request_vote.term;
      out.index = m.request_vote.last_log_index;
      out.index_term = m.request_vote.last_log_term;
      out.pre_vote = m.request_vote.pre_vote;
      out.handed_over = m.request_vote.disrupt_leader;
      break;
    case RAFT_REQUEST_VOTE_RESULT:
      // libraft answers a pre-vote with its own term. A candidate with the longest log and an old
      // term would never learn of the current one.
      out.term = std::max<uint64_t>(out.term, m.request_vote_result.term);
      out.pre_vote = m.request_vote_result.pre_vote;
      out.granted = m.request_vote_result.vote_granted;
      break;
    case RAFT_INSTALL_SNAPSHOT:
      out.index = log_.base().index;
      out.index_term = log_.base().term;
      out.members = log_.base().members;
      out.members_index = log_.base().members_index;
      break;
    case RAFT_TIMEOUT_NOW:
      out.index = m.timeout_now.last_log_index;
      out.index_term = m.timeout_now.last_log_term;
  }
  options_.send(m.server_address, std::move(out));
}

void Consensus::send_entries(const std::string& name, RaftMessage message, uint64_t count) {
  uint64_t last = message.index + count;
  do {
    RaftMessage part = message;
    part.index_term = log_.term_at(part.index);
    for (size_t bytes = 0; message.index < last && bytes < kAppendBytes;) {
      auto entry = log_.entry(++message.index);
      if (!entry) {
        status_ = entry.error();
        return;
      }
      bytes += entry->data.size();
      part.entries.push_back(*std::move(entry));
    }
    options_.send(name, std::move(part));
  } while (message.index < last);
}

// ---- receiving ----

void Consensus::receive(RaftMessage m) {
  if (m.type == RaftType::Append || m.type == RaftType::Snapshot)
    return receive_append(std::move(m));
  if (m.type == RaftType::Vote) return receive_vote(m);
  if (m.type == RaftType::Seen) {
    // Or libraft would take a member with a slow disk for a silent one, and send everything again.
    if (m.term != term()) return;
    m.type = RaftType::AppendResult;
    m.index = match(m.from);
  }
  // libraft reads a candidate's variables in other states too.
  if (m.type == RaftType::VoteResult && !campaigns()) return;
  if (m.type == RaftType::AppendResult && m.rejected != 0 && m.term == term()) {
    // It asserts that no rejection arrives after a later confirmation.
    if (m.rejected <= match(m.from)) return;
    m.index = std::max(m.index, match(m.from));
  }
  step_message(m);
}

// libraft lets no member vote that has missed the entry that gave it a vote. The others may need it
// to elect the leader that sends this entry.
void Consensus::receive_vote(const RaftMessage& m) {
  std::span<raft_server> servers(raft_->configuration.servers, raft_->configuration.n);
  auto self = std::ranges::find(servers, raft_->id, &raft_server::id);
  if (self == servers.end()) return;
  int role = std::exchange(self->role, RAFT_VOTER);
  step_message(m);
  if (role == RAFT_VOTER) return;
  self->role = role;
  read_members();
}

void Consensus::receive_append(RaftMessage m) {
  if (m.term < term()) {
    // libraft's own answer has an uninitialized index, which the next leader could believe.
    RaftMessage answer = message_to(m.from, RaftType::AppendResult);
    answer.rejected = 1;
    return options_.send(m.from_name, std::move(answer));
  }
  m.type = RaftType::Append;
  std::span<const LogEntry> rest = m.entries;
  if (m.index < log_.base().index) {
    // What the tables have is committed, so it matches; libraft would reject it.
    rest = rest.subspan(std::min<uint64_t>(rest.size(), log_.base().index - m.index));
    m.index = log_.base().index;
    m.index_term = log_.base().term;
  }
  uint64_t leader_commit = m.commit;
  do {
    // libraft takes a change of members for the first entry of its message.
    auto changes = [](const LogEntry& e) { return e.type == EntryType::kMembers; };
    auto end = rest.empty() ? rest.end() : std::find_if(rest.begin() + 1, rest.end(), changes);
    auto part = rest.first(static_cast<size_t>(end - rest.begin()));
    bool matches = log_.term_at(m.index) == m.index_term;
    // It can undo only one change; the one before was committed, or there would be no other.
    if (matches && !part.empty() && changes(part[0]) && !members_settled() &&
        raft_->configuration_uncommitted_index <= m.index)
      commit_members();
    // It would lower its commit index to the end of an old message.
    m.commit = m.index + part.size() < commit() ? 0 : leader_commit;
    step_message(m, part);
    if (!matches || part.empty()) return;
    m.index += part.size();
    m.index_term = part.back().term;
    rest = rest.subspan(part.size());
  } while (!rest.empty());
}

void Consensus::step_message(const RaftMessage& m, std::span<const LogEntry> entries) {
  if (!status_) return;
  raft_message message = raft_message_of(m);
  std::vector<raft_entry> all = raft_entries(entries, entries.empty() ? nullptr : raft_malloc(1));
  if (!all.empty()) {
    message.append_entries.entries = all.data();
    message.append_entries.n_entries = static_cast<unsigned>(all.size());
  }
  raft_event event = event_of(RAFT_RECEIVE);
  event.receive.message = &message;
  step(event, entries);
}

// ---- other events ----

// After two elections without a result, votes may be late because of slow disks.
void Consensus::advance(bus::Duration time) {
  constexpr uint64_t kQuickElections = 2;
  constexpr int kSlower = 4;
  if (!campaigns()) settled_term_ = term();
  now_ += term() > settled_term_ + kQuickElections ? time / kSlower : time;
}

// libraft goes back to probing a member that hasn't answered since the last round: each must get a
// message.
void Consensus::tick() {
  raft_set_heartbeat_timeout(raft_.get(), 0);
  step(event_of(RAFT_TIMEOUT));
  raft_set_heartbeat_timeout(raft_.get(), kHeartbeatMs);
}

bus::Duration Consensus::timeout() const {
  bus::Duration at = milliseconds(raft_timeout(raft_.get()));
  return std::max(at - now_, bus::Duration(0));
}

void Consensus::forget_leader() {
  if (raft_->state == RAFT_FOLLOWER) raft_->follower_state.current_leader.id = 0;
}

void Consensus::on_durable() {
  if (log_.durable_index() <= raft_->last_stored) return;
  raft_event event = event_of(RAFT_PERSISTED_ENTRIES);
  event.persisted_entries.index = log_.durable_index();
  step(event);
}

void Consensus::on_trimmed() {
  if (!status_ || log_.base().index == raft_->trail.snapshot.index) return;
  raft_event event = event_of(RAFT_SNAPSHOT);
  event.snapshot = {metadata_of(log_.base()), 0};
  step(event);
}

bool Consensus::submit(std::span<LogEntry> entries) {
  for (LogEntry& entry : entries) entry.term = term();
  std::vector<raft_entry> all = raft_entries(entries, this);
  raft_event event = event_of(RAFT_SUBMIT);
  event.submit = {all.data(), static_cast<unsigned>(all.size())};
  // An idle member stays in probing, and must not wait for the next round.
  bool idle = std::ranges::all_of(members_, [this](const ListedMember& m) {
    return !options_.responds(m.id) || match(m.id) == log_.last_index();
  });
  if (idle) raft_set_heartbeat_timeout(raft_.get(), 0);
  bool taken = step(event, entries);
  raft_set_heartbeat_timeout(raft_.get(), kHeartbeatMs);
  return taken;
}

void Consensus::transfer(uint64_t id) {
  raft_event event = event_of(RAFT_TRANSFER);
  event.transfer.server_id = id;
  step(event);
}

// libraft has no event for it, but follows a higher term.
void Consensus::step_down() {
  RaftMessage message = message_to(0, RaftType::AppendResult);
  ++message.term;
  step_message(message);
}

uint64_t Consensus::match(uint64_t id) const {
  raft_index index = 0;
  return raft_match_index(raft_.get(), id, &index) == 0 ? index : 0;
}

bool Consensus::leads() const {
  return status_.ok() && raft_->state == RAFT_LEADER;
}
bool Consensus::campaigns() const {
  return raft_->state == RAFT_CANDIDATE;
}
uint64_t Consensus::term() const {
  return raft_current_term(raft_.get());
}
uint64_t Consensus::commit() const {
  return raft_commit_index(raft_.get());
}
uint64_t Consensus::members_index() const {
  return raft_->configuration_committed_index;
}
bool Consensus::members_settled() const {
  return raft_->configuration_uncommitted_index == 0;
}

}  // namespace kubus::store
