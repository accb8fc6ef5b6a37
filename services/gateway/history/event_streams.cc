#include "services/gateway/history/event_streams.h"

#include <utility>

#include "bus/kit/temporary.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/history/event_pages.h"

namespace kubus::gateway::history {
namespace {

constexpr int kStreamThreads = 4;
constexpr size_t kMaxStreams = 128, kMaxStreamsPerUser = 32;
constexpr uint64_t kStreamSeconds = 3600;
// Between the reads of a stream that is current. Limits its requests on a busy cluster.
constexpr std::chrono::milliseconds kLivePause{50};
// Also bounds the delay after a lost message of the bus, and after a right has ended.
constexpr std::chrono::seconds kHeartbeat{5};
constexpr std::chrono::milliseconds kRetryPause{500};

// Returns what the subjects of the lane's events start with.
std::string subject_prefix(const bus::Subjects& subjects, const bus::LaneId& lane) {
  std::string pattern = subjects.events_of(lane.resource.empty() ? bus::LaneId() : lane).str();
  return pattern.substr(0, pattern.find_first_of("*>"));
}

}  // namespace

Headers private_headers() {
  return {{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}};
}

class EventStreams::Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(EventStreams& all, std::shared_ptr<Exchange> exchange, EventPages pages,
         std::shared_ptr<void> admitted)
      : all_(all),
        exchange_(std::move(exchange)),
        client_(std::make_shared<const HttpRequest>(exchange_->request())),
        prefix_(subject_prefix(all.client_.subjects(), pages.lane())),
        pages_(std::make_shared<EventPages>(std::move(pages))),
        admitted_(std::move(admitted)) {}

  void start(std::chrono::seconds timeout) {
    exchange_->on_gone(callback(&Stream::end));
    exchange_->on_room(callback(&Stream::advance));
    end_timer_ = all_.ports_.clock.after(timeout, callback(&Stream::time_out));
    heartbeat_timer_ = all_.ports_.clock.after(kHeartbeat, callback(&Stream::on_heartbeat));
    advance();
  }

  void on_live_event(const std::string& subject) {
    if (behind_ || !subject.starts_with(prefix_)) return;
    behind_ = true;
    advance();
  }

  void time_out() {
    if (!streaming_) return fail(Error(Code::kTimeout, "the stream ended before its first page"));
    // A regular end would wait for the client to read.
    if (exchange_->queued_bytes() < kRoomBytes) exchange_->finish();
    end();
  }

 private:
  std::function<void()> callback(void (Stream::*method)()) {
    return [weak = weak_from_this(), method] {
      if (auto self = weak.lock(); self && self->exchange_) (*self.*method)();
    };
  }

  void on_heartbeat() {
    heartbeat_timer_ = all_.ports_.clock.after(kHeartbeat, callback(&Stream::on_heartbeat));
    behind_ = heartbeat_due_ = true;
    advance();
  }

  void on_pause_over() {
    pause_.reset();
    advance();
  }

  // The job's thread owns `pages_` until on_page().
  void advance() {
    if (!behind_ || job_ || pause_ || exchange_->queued_bytes() >= kRoomBytes) return;
    behind_ = false;
    auto text = std::make_shared<std::string>();
    auto read = [pages = pages_, text, heartbeat = std::exchange(heartbeat_due_, false)](
                    inquiry::Source& source) { return pages->read(source, heartbeat, text.get()); };
    job_ = all_.pool_.run(client_, read, [weak = weak_from_this(), text](const Status& status) {
      if (auto self = weak.lock(); self && self->exchange_) self->on_page(status, std::move(*text));
    });
  }

  void on_page(const Status& status, std::string text) {
    job_.reset();
    if (!status && (!streaming_ || !kit::is_temporary(status.error()))) return fail(status.error());
    if (!status) return pause(kRetryPause, true);
    if (pages_->resumed_at_end()) {  // this status stops a browser from reconnecting
      exchange_->respond(204, "", "", private_headers());
      return end();
    }
    if (!std::exchange(streaming_, true)) {
      exchange_->start_stream(200,
                              pages_->server_sent() ? "text/event-stream" : "application/x-ndjson",
                              private_headers());
    }
    if (!text.empty()) exchange_->write(text_chunk(std::move(text)));
    if (!exchange_) return;  // the write found the client gone
    if (pages_->ended()) {
      exchange_->finish();
      return end();
    }
    if (pages_->current()) return pause(kLivePause, false);
    behind_ = true;
    advance();
  }

  void pause(bus::Duration time, bool then_read) {
    behind_ |= then_read;
    pause_ = all_.ports_.clock.after(time, callback(&Stream::on_pause_over));
  }

  void fail(const Error& error) {
    std::shared_ptr<Exchange> exchange = exchange_;
    if (streaming_) {
      exchange->write(text_chunk(pages_->error_frame(status_of(error, {}))));
      exchange->finish();
    } else {
      answer_error(*exchange, error);
    }
    end();
  }

  void end() {
    if (job_) Pool::cancel(*job_);
    exchange_.reset();
    all_.drop(shared_from_this());
  }

  EventStreams& all_;
  std::shared_ptr<Exchange> exchange_;  // null after the end
  std::shared_ptr<const HttpRequest> client_;
  std::string prefix_;
  std::shared_ptr<EventPages> pages_;
  std::shared_ptr<void> admitted_;
  std::shared_ptr<Pool::Job> job_;
  std::unique_ptr<bus::Timer> end_timer_, heartbeat_timer_, pause_;
  bool behind_ = true, heartbeat_due_ = false, streaming_ = false;
};

EventStreams::EventStreams(bus::Ports ports, kit::Client& client, Post post, int64_t exported_ns)
    : ports_(ports),
      client_(client),
      exported_(exported_ns != 0),
      admission_("event streams", kMaxStreams, kMaxStreamsPerUser),
      pool_(ports, client, std::move(post), kStreamThreads, exported_ns) {}

EventStreams::~EventStreams() = default;

void EventStreams::start(std::shared_ptr<Exchange> exchange, const Arguments& arguments) {
  auto pages = EventPages::of(exchange->request(), arguments);
  if (!pages) return answer_error(*exchange, pages.error());
  if (exported_ && pages->follows())
    return answer_error(*exchange, bad_parameter("follow", "an export gets no new events"));
  auto admitted = admission_.admit(exchange->request().peer.user);
  if (!admitted) return answer_error(*exchange, admitted.error());
  // Subscribes before the first read, so every later event wakes the stream.
  if (!live_) {
    live_ = ports_.bus.subscribe(client_.subjects().events_of({}), [this](const bus::Message& m) {
      for (const auto& stream : streams_) stream->on_live_event(m.subject);
    });
  }
  auto stream =
      std::make_shared<Stream>(*this, std::move(exchange), *std::move(pages), *std::move(admitted));
  streams_.insert(stream);
  stream->start(std::chrono::seconds(arguments.number("timeoutSeconds", kStreamSeconds)));
}

void EventStreams::end_all() {
  auto all = streams_;  // each one drops itself
  for (const auto& stream : all) stream->time_out();
}

void EventStreams::drop(const std::shared_ptr<Stream>& stream) {
  streams_.erase(stream);
  if (streams_.empty()) live_.reset();
}

}  // namespace kubus::gateway::history
