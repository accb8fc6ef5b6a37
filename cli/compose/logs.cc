#include "cli/compose/logs.h"

#include <algorithm>
#include <memory>

#include "cli/streams/pod_streams.h"
#include "cli/streams/standard_stream.h"

namespace kubus::cli::compose {
namespace {

constexpr size_t kMaxLine = 64 << 10;  // a longer one is printed in parts

// One Pod's log. Takes more of it only while standard output keeps up.
class PodLog {
 public:
  PodLog(std::string prefix, StandardStream& out) : prefix_(std::move(prefix)), out_(out) {}

  void start(stream::StreamDialer& dialer, const stream::Ticket& ticket) {
    stream::Stream::Handlers h;
    h.data = [this](stream::Channel, std::string_view bytes) { add(bytes); };
    h.ended = [this](const stream::End& e) {
      if (!line_.empty()) print(line_.size());
      status_ = e.status;
      ended_ = true;
    };
    log_ = dialer.connect(ticket, std::move(h));
  }

  void give_back() {
    if (log_ && !ended_ && owed_ > 0) log_->consumed(std::exchange(owed_, 0));
  }
  bool ended() const { return ended_; }
  const Status& status() const { return status_; }

 private:
  void add(std::string_view bytes) {
    line_ += bytes;
    owed_ += bytes.size();
    for (size_t end = 0; (end = line_.find('\n')) != std::string::npos;) print(end);
    if (line_.size() > kMaxLine) print(line_.size());
    if (out_.queued() < stream::kRoomBytes) give_back();
  }

  void print(size_t end) {
    out_.write(prefix_ + line_.substr(0, end) + "\n");
    line_.erase(0, end + 1);
  }

  std::string prefix_, line_;
  StandardStream& out_;
  std::unique_ptr<stream::Stream> log_;
  size_t owed_ = 0;
  bool ended_ = false;
  Status status_;
};

std::string padded_name(const Object& pod, size_t width) {
  std::string name(pod.label(kServiceLabel).value_or(pod.name()));
  name.resize(std::max(width, name.size()), ' ');
  return name + " | ";
}

}  // namespace

Status print_logs(Session& session, const std::vector<Object>& pods, const LogOptions& options) {
  size_t width = 0;
  for (const Object& pod : pods)
    width = std::max(width, pod.label(kServiceLabel).value_or("").size());
  StandardStream out(session.host().loop(), 1);
  auto dialer = open_dialer(session);
  std::vector<std::unique_ptr<PodLog>> logs;
  for (const Object& pod : pods) {
    wire::ConnectT connect;
    connect.out = true;
    connect.follow = options.follow;
    if (options.tail >= 0) connect.tail_lines = options.tail;
    auto ticket = ticket_for(session, {std::string(pod.ns()), std::string(pod.name())}, "log",
                             std::move(connect));
    if (!ticket) return ticket.error();
    logs.push_back(std::make_unique<PodLog>(padded_name(pod, width), out));
    logs.back()->start(*dialer, *ticket);
  }
  out.on_empty([&] {
    for (auto& log : logs) log->give_back();
  });
  session.run_until([&] {
    return out.queued() == 0 &&
           std::all_of(logs.begin(), logs.end(), [](const auto& log) { return log->ended(); });
  });
  for (const auto& log : logs) {
    if (!log->status()) return log->status();
  }
  return {};
}

}  // namespace kubus::cli::compose
