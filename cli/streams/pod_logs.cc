#include "cli/streams/pod_logs.h"

#include <algorithm>
#include <memory>

#include "cli/output/standard_stream.h"

namespace kubus::cli {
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

  void fail(Error error) {
    status_ = std::move(error);
    ended_ = true;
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

}  // namespace

Status print_pod_logs(Session& session, const std::vector<LogRequest>& requests) {
  StandardStream out(session.host().loop(), 1);
  auto dialer = open_dialer(session);
  std::vector<std::unique_ptr<PodLog>> logs;
  out.on_empty([&] {
    for (auto& log : logs) log->give_back();
  });
  auto done = [&] {
    return out.queued() == 0 &&
           std::ranges::all_of(logs, [](const auto& log) { return log->ended(); });
  };
  for (const LogRequest& request : requests) {
    PodLog& log = *logs.emplace_back(std::make_unique<PodLog>(request.prefix, out));
    if (auto ticket = ticket_for_log(session, request.pod, request.connect, request.at_ns)) {
      log.start(*dialer, *ticket);
    } else {
      log.fail(ticket.error());
    }
    if (!request.connect.follow) session.run_until(done);
    if (session.interrupted()) return {};
  }
  session.run_until(done);
  Status all;
  for (size_t i = 0; i < logs.size(); ++i) {
    if (logs[i]->status() || requests[i].may_be_missing) continue;
    Error error = logs[i]->status().error();
    if (logs.size() > 1) error.message = "pod/" + requests[i].pod.name + ": " + error.message;
    all = all ? error : Error(error.code, all.error().message + "\n  " + error.message);
  }
  return all;
}

}  // namespace kubus::cli
