#include "services/common/kinds/registry/relay.h"

#include <optional>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/image/content.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {
namespace {

// Without a byte in between, so often for each server.
constexpr size_t kTries = 2;

class Relay : public std::enable_shared_from_this<Relay> {
 public:
  Relay(http::Downloader& downloader, bus::Log& log, std::shared_ptr<http::Exchange> exchange,
        RelayJob job)
      : downloader_(downloader), log_(log), exchange_(std::move(exchange)), job_(std::move(job)) {}

  void start() {
    exchange_->on_gone([self = shared_from_this()] { self->end(); });
    next();
  }

 private:
  void next();
  void on_begin(int status, const http::Headers& headers);
  void on_data(std::string_view part);
  void on_end(const Status& status);
  void fail(const std::string& why);
  void leave_out();
  void give_up();
  void end();
  const std::string& server() const { return job_.servers[at_ % job_.servers.size()]; }

  http::Downloader& downloader_;
  bus::Log& log_;
  std::shared_ptr<http::Exchange> exchange_;
  RelayJob job_;
  std::unique_ptr<http::Download> download_;
  size_t at_ = 0, failures_ = 0;
  uint64_t received_ = 0;
  bool started_ = false;
  std::string manifest_;
};

void Relay::next() {
  if (failures_ >= kTries * job_.servers.size()) return give_up();  // or no server is left
  Range rest{job_.range.first + received_, job_.range.last, job_.range.tail};
  http::Headers headers;
  if (!rest.whole()) headers.emplace_back("Range", range_text(rest));
  auto self = shared_from_this();
  download_ = downloader_.get(
      server(), job_.target, headers,
      {.begin = [self](int status, const auto& answer) { self->on_begin(status, answer); },
       .data = [self](std::string_view part) { self->on_data(part); },
       .end = [self](const Status& status) { self->on_end(status); }});
}

// Without an end, the client knows that a started answer is incomplete.
void Relay::give_up() {
  Error why = job_.reports_outage && failures_ > 0
                  ? Error(Code::kUnavailable, "the nodes that may have this content don't answer")
                  : refusal(Code::kNotFound, job_.manifest ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN",
                            "no node has this content");
  if (!started_) refuse(*exchange_, why);
  end();
}

void Relay::on_begin(int status, const http::Headers& headers) {
  if (status == 404) return leave_out();
  std::string range = http::first_header(headers, "content-range");
  if (status == 416 && !started_) {
    refuse(*exchange_, refusal(Code::kBadRequest, kRangeInvalid, "the blob ends before the range"),
           {{"Content-Range", range}});
    return end();
  }
  bool partial = received_ > 0 || !job_.range.whole();
  if (status != (partial ? 206 : 200)) return fail("status " + std::to_string(status));
  if (started_ || job_.manifest) return;
  started_ = true;
  if (partial) job_.headers.emplace_back("Content-Range", range);
  if (job_.range.tail > 0)
    job_.range = {leading_integer<uint64_t>(range.substr(range.find(' ') + 1))};
  if (std::string length = http::first_header(headers, "content-length"); !length.empty())
    job_.headers.emplace_back("Content-Length", length);
  exchange_->limit_pauses();
  exchange_->start_stream(status, "application/octet-stream", job_.headers);
}

void Relay::on_data(std::string_view part) {
  failures_ = 0;
  received_ += part.size();
  if (job_.manifest) {
    manifest_.append(part);
    if (manifest_.size() > kMaxManifestBytes) give_up();
    return;
  }
  exchange_->write(http::text_chunk(std::string(part)));
  if (exchange_->queued_bytes() < kMaxQueuedBytes) return;
  download_->pause(true);
  exchange_->on_room([self = shared_from_this()] {
    if (self->download_) self->download_->pause(false);
  });
}

void Relay::on_end(const Status& status) {
  if (!status) return fail(status.error().message);
  if (job_.manifest) {
    std::string type = agents::manifest_type(manifest_);
    exchange_->respond(200, type, std::move(manifest_), job_.headers);
  } else {
    exchange_->finish();
  }
  if (job_.done) job_.done();
  end();
}

void Relay::fail(const std::string& why) {
  log_.warn("images: " + server() + " doesn't deliver " + job_.target + ": " + why);
  ++failures_;
  ++at_;
  if (job_.manifest) received_ = 0;
  manifest_.clear();
  download_.reset();
  next();
}

// A node that doesn't have it isn't asked again.
void Relay::leave_out() {
  job_.servers.erase(job_.servers.begin() + static_cast<long>(at_ % job_.servers.size()));
  download_.reset();
  next();
}

// Breaks the circles between this, the exchange and the download.
void Relay::end() {
  if (!exchange_) return;
  auto self = shared_from_this();
  download_.reset();
  exchange_->on_gone(nullptr);
  exchange_->on_room(nullptr);
  exchange_.reset();
}

}  // namespace

void relay(http::Downloader& downloader, bus::Log& log, std::shared_ptr<http::Exchange> exchange,
           RelayJob job) {
  std::make_shared<Relay>(downloader, log, std::move(exchange), std::move(job))->start();
}

}  // namespace kubus::images
