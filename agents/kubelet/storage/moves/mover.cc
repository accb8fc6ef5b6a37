#include "agents/kubelet/storage/moves/mover.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/moves/v1/moves_generated.h"
#include "services/common/net/bytestream/tickets.h"

namespace kubus::kubelet {

// The source's work in one phase of one attempt. A round has a pass for each volume.
class VolumeMover::Run {
 public:
  Run(VolumeMover& owner, const Object& version)
      : object(version), move(version), report(move.copy), owner_(owner) {
    if (report.state == moves::kVerified || report.state == moves::kFailed) return;
    set_state(moves::kRunning);
    after({}, &Run::begin_round);
  }
  bool is_last() const { return move.phase == moves::kStopping; }

  const Object object;
  const moves::Move move;
  moves::Report report;

 private:
  static std::string origin(const moves::Volume& volume) {
    return directory_name(volume.name, volume.from_pool);
  }

  void begin_round() {
    for (const moves::Volume& volume : move.volumes) {
      if (Status s = owner_.marks_.check_usable(volume.name, volume.from_pool, object.uid()); !s)
        return fail(s.error());
      if (!owner_.edges_.files.has_directory(origin(volume)))
        return fail({Code::kInvalid, "the directory of " + volume.name + " is missing"});
    }
    next_ = 0;
    began_ = owner_.ports_.clock.now();
    if (!is_last() && move.standby.empty()) return measure();
    sizes_.resize(move.volumes.size());
    if (!is_last()) return copy_next();
    if (fence(false)) await_users();
  }

  void measure() {
    if (sizes_.size() == move.volumes.size()) return check_pause();
    auto measured = [this](const Result<int64_t>& bytes) {
      if (!bytes) return fail(bytes.error());
      // Most disks don't enforce the size of a plain claim.
      const moves::Volume& volume = move.volumes[sizes_.size()];
      if (!volume.from_pool && volume.to_pool() && *bytes > volume.pool_bytes) {
        return fail(
            {Code::kInvalid,
             fmt::format(
                 "pvc/{} has {} MiB of files, but a size of {} MiB; raise its request first",
                 volume.claim, *bytes >> 20, volume.pool_bytes >> 20)});
      }
      sizes_.push_back(*bytes);
      report.bytes = bytes_from(0);
      measure();
    };
    owner_.edges_.files.measure(origin(move.volumes[sizes_.size()]), lifetime_.bind(measured));
  }

  // Otherwise a large volume would fail only after the application has been down for that long.
  void check_pause() {
    constexpr int64_t kReadBytesPerSecond = 200 << 20;
    constexpr int kDefaultLimit = 600;
    const auto* spec = object.as<moves::v1::VolumeMove>()->spec();
    int64_t seconds = report.bytes / kReadBytesPerSecond;
    if (seconds <= spec->max_pause_seconds().value_or(kDefaultLimit)) return copy_next();
    fail({Code::kInvalid, fmt::format("verifying {} MiB may stop the Pods for {} seconds; permit "
                                      "that with a longer --max-pause",
                                      report.bytes >> 20, seconds)});
  }

  // A fence stays verified: a restore can bring back an earlier attempt.
  bool fence(bool verified) {
    return std::ranges::all_of(move.volumes, [&](const moves::Volume& volume) {
      auto before = owner_.marks_.find(origin(volume));
      MoveMark mark = new_mark(kFencedMark, object, volume);
      mark.verified = verified || (before && before->state == kFencedMark && before->verified);
      Status s = owner_.marks_.put(origin(volume), mark);
      if (!s) fail(s.error());
      return s.ok();
    });
  }

  void await_users() {
    constexpr std::chrono::milliseconds kCheckEvery{100};
    const char* waits = any(owner_.edges_.pod_uses)      ? "waiting for the containers to end"
                        : any(owner_.edges_.backup_uses) ? kWaitsForBackup
                                                         : "";
    if (report.message != waits) set_state(moves::kRunning, waits);
    report.message.empty() ? copy_next() : after(kCheckEvery, &Run::await_users);
  }

  void copy_next() {
    if (next_ == move.volumes.size()) return end_round();
    if (!move.standby.empty()) return flush_standby();
    const moves::Volume& volume = move.volumes[next_];
    send(directory_name(volume.name, volume.to_pool()));
  }

  // One request then makes the target clone all volumes from the last round.
  void flush_standby() {
    if (owner_.standbys_ == nullptr) return fail({Code::kInvalid, "the node keeps no standbys"});
    owner_.standbys_->flush(move.standby, lifetime_.bind([this](const Result<std::string>& round) {
      if (!round) return fail(round.error());
      if (!is_last()) return end_round();
      next_ = move.volumes.size() - 1;
      send(*round);
    }));
  }

  void send(const std::string& directory_or_round) {
    CopyRequest request{std::string(object.ns()),
                        std::string(object.name()),
                        std::string(object.uid()),
                        {directory_or_round, move.phase, std::to_string(move.attempt),
                         std::to_string(bytes_from(next_))}};
    auto on_ticket = [this, request](const Result<kit::Answer>& answer) {
      Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      auto ticket = s ? stream::ticket_of(answer->outcome()) : s.error();
      if (!ticket) return fail({Code::kUnavailable, ticket.error().message});
      work_ = owner_.edges_.files.send(
          {*ticket, move.target, request}, {origin(move.volumes[next_]), is_last()},
          std::bind_front(&Run::on_progress, this), std::bind_front(&Run::on_sent, this));
    };
    owner_.edges_.client.call(moves::copy_stream_request(object, request.words),
                              lifetime_.bind(on_ticket));
  }

  void on_progress(int64_t bytes) {
    if (is_last() || report.state == moves::kCopied || bytes == 0) return;
    int64_t copied = report.bytes - bytes_from(next_) + std::min(bytes, sizes_[next_]);
    report.copied_bytes = std::max(report.copied_bytes, copied);
    set_state(moves::kRunning);
  }

  void on_sent(const Status& status) {
    ++next_;
    status ? copy_next() : fail(status.error());
    work_.reset();
  }

  // Much may have changed during a long round, so rounds follow each other while they get shorter.
  void end_round() {
    constexpr std::chrono::seconds kShortRound{20}, kRefreshEvery{60};
    failures_ = 0;
    report.copied_bytes = report.bytes;
    if (is_last()) return fence(true) ? set_state(moves::kVerified) : void();
    bus::Duration took = owner_.ports_.clock.now() - began_;
    if (took > kShortRound && took < std::exchange(last_round_, took) / 2) return begin_round();
    bool waits = any(owner_.edges_.backup_uses);
    waits ? set_state(moves::kRunning, kWaitsForBackup) : set_state(moves::kCopied);
    after(waits ? kShortRound : kRefreshEvery, &Run::begin_round);
  }

  void fail(const Error& error) {
    constexpr int kMaxFailures = 5;
    constexpr std::chrono::seconds kRetryAfter{3};
    bool ends = error.code == Code::kInvalid ||
                (error.code == Code::kInternal && ++failures_ == kMaxFailures);
    set_state(ends ? moves::kFailed : moves::kInterrupted, error.message);
    if (!ends && !is_last()) after(kRetryAfter, &Run::begin_round);
  }

  void set_state(std::string_view state, std::string_view message = "") {
    constexpr size_t kMaxMessageBytes = 900;  // so report_request() changes nothing
    report.state = state;
    report.message = clipped_to_bytes(printable(message), kMaxMessageBytes);
    owner_.reconciler_.add(std::string(object.uid()));
  }
  void after(bus::Duration delay, void (Run::*step)()) {
    timer_ = owner_.ports_.clock.after(delay, std::bind_front(step, this));
  }
  bool any(const Uses& uses) const {
    return std::ranges::any_of(move.volumes, std::bind_front(uses, object.ns()));
  }
  int64_t bytes_from(size_t first) const {
    return std::reduce(sizes_.begin() + static_cast<ptrdiff_t>(first), sizes_.end());
  }

  static constexpr const char* kWaitsForBackup = "waiting for a backup or restore of the files";
  VolumeMover& owner_;
  std::vector<int64_t> sizes_;
  size_t next_ = 0;  // the volume of this round's present pass
  int failures_ = 0;
  bus::Instant began_;
  bus::Duration last_round_ = bus::Duration::max();
  MoveFiles::Work work_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

VolumeMover::VolumeMover(bus::Ports ports, Edges edges, const std::string& node)
    : ports_(ports),
      edges_(std::move(edges)),
      marks_(ports,
             {edges_.client, edges_.files, std::bind_front(&VolumeMover::needs, this),
              edges_.wake_pods,
              [this](const std::string& volume) {
                return standbys_ != nullptr && standbys_->is_source_of(volume);
              }},
             node),
      moves_(ports, edges_.client,
             {.kind = &moves::kind(), .field_selector = "status.source=" + node, .node = node}),
      reconciler_(ports, edges_.client, {.name = "moves", .backoff_most = std::chrono::seconds(2)},
                  {&moves_}, [this](kit::Pass& pass) { report(pass); }) {
  edges_.files.on_sender = std::bind_front(&VolumeMover::on_sender, this);
  moves_.on_change([this](const kit::Informer::Change& change) { on_move(change); });
  moves_.on_synced([this] { marks_.settle(); });
  moves_.start();
}

VolumeMover::~VolumeMover() {
  edges_.files.on_sender = nullptr;
}

void VolumeMover::on_move(const kit::Informer::Change& change) {
  if (!change.before && !change.now) return;
  marks_.settle();
  std::string uid(change.now ? change.now.uid() : "");
  if (change.before && change.before.uid() != uid) runs_.erase(std::string(change.before.uid()));
  if (!change.now) return;
  moves::Move now(change.now);
  auto run = runs_.find(uid);
  if (run != runs_.end() && run->second->move.phase == now.phase &&
      run->second->move.attempt == now.attempt)
    return reconciler_.add(uid);
  runs_.erase(uid);
  if (now.is_active() && !now.failover) runs_[uid] = std::make_unique<Run>(*this, change.now);
}

void VolumeMover::report(kit::Pass& pass) {
  if (!runs_.contains(pass.key())) return;
  const Run& run = *runs_[pass.key()];
  Object now = moves_.find(run.object.ns(), run.object.name());
  if (now && moves::Move(now).copy != run.report)
    pass.send(moves::report_request(run.object, run.report));
}

bool VolumeMover::needs(const std::string& directory, const MoveMark& mark) const {
  if (mark.state == kIncomingMark)
    return senders_.contains(directory) || promoting_.contains(mark.uid);
  return !moves_.synced() || (runs_.contains(mark.uid) && runs_.at(mark.uid)->is_last());
}

}  // namespace kubus::kubelet
