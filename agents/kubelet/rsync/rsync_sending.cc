// The source's end of a pass.
#include <fmt/format.h>

#include "agents/kubelet/rsync/rsync.h"
#include "agents/kubelet/rsync/rsync_files.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/net/bytestream/tcp.h"
#include "services/common/net/bytestream/tls.h"

namespace kubus::kubelet {
namespace {

// Drops the start of a stream, up to and with the first `end`.
struct PreambleFilter {
  std::string_view rest_of(std::string_view bytes) {
    for (; matched < end.size() && !bytes.empty(); bytes.remove_prefix(1))
      matched = bytes.front() == end[matched] ? matched + 1 : 0;
    return bytes;
  }
  std::string_view end;
  size_t matched = 0;
};

}  // namespace

class RsyncFiles::Outgoing {
 public:
  Outgoing(RsyncFiles& files, stream::Ticket ticket, CopyPass pass,
           std::function<void(int64_t)> progress, Done done)
      : files_(files),
        ticket_(std::move(ticket)),
        pass_(std::move(pass)),
        progress_(std::move(progress)),
        done_(std::move(done)) {
    stream::Stream::Handlers h;
    h.data = [this](Channel channel, std::string_view bytes) {
      idle_ = {};
      control_->consumed(bytes.size());
      if (channel == Channel::kOut && !std::exchange(admitted_, true)) look_for_holes();
    };
    h.ended = [this](const stream::End& end) { on_end(&remote_, end.status); };
    control_ = files_.dialer_->connect(ticket_, std::move(h));
    watch();
  }

 private:
  using Channel = stream::Channel;

  // Looking for zeros doubles the time of the last pass. Before that, holes can appear at any time.
  void look_for_holes() {
    auto holes = std::make_shared<bool>(!pass_.last);
    auto job = [holes, path = files_.path_of(pass_.directory)] {
      *holes = *holes || size_below(path).has_holes;
      return Status();
    };
    files_.on_worker(pass_.directory, job,
                     lifetime_.bind([this, holes](const Status&) { dial(*holes); }));
  }

  void dial(bool holes) {
    std::string place = ticket_.endpoint.substr(ticket_.endpoint.rfind('/') + 1);
    std::string address = place.substr(0, place.rfind(':'));
    auto tls = stream::TlsClient::create({address, read_or_empty(files_.options_.ca_file)});
    if (!tls) return finish(tls.error());
    auto dialed = [=, this](Result<std::unique_ptr<stream::Stream>> tcp) {
      if (Status s = tcp ? start_rsync() : tcp.error(); !s) return finish(s);
      std::function<void()> shake_hands;
      auto open = [&](stream::Stream::Handlers h) {
        shake_hands = h.opened;
        (*tcp)->listen(std::move(h));
        return *std::move(tcp);
      };
      tunnel_ = tls->connect(open, {});
      http::Headers headers{{"Host", place},
                            {"Connection", "Upgrade"},
                            {"Upgrade", "rsync"},
                            {kMoveTicketHeader, ticket_.id}};
      tunnel_->write(Channel::kIn,
                     http::request_head("GET", holes ? "/?holes=1" : "/", headers, 0));
      forward();
      shake_hands();
    };
    stream::dial_tcp(files_.loop_, address,
                     leading_integer<int>(place.substr(place.rfind(':') + 1)),
                     lifetime_.bind(dialed));
  }

  // The "remote shell" connects rsync with descriptor 3.
  Status start_rsync() {
    std::vector<std::string> words = rsync_options(pass_.last);
    words.insert(words.end(),
                 {"--protocol=31", "--blocking-io",
                  "--rsh=/bin/sh -c 'exec 4<&0 2>/dev/null; cat <&4 >&3 & exec cat <&3'", "./",
                  "target::volume/"});
    std::string path = files_.path_of(pass_.directory);
    return rsync_.start(
        files_.loop_,
        {.argv = words, .directory = path, .third_descriptor = true, .without_links = path});
  }

  void forward() {
    up_.emplace(*rsync_.pipe(), *tunnel_, Channel::kIn);
    down_.emplace(*tunnel_, *rsync_.pipe(), Channel::kIn);
    stream::Stream::Handlers local, remote;
    local.data = [this](Channel, std::string_view bytes) {
      if (closed_) return rsync_.pipe()->consumed(bytes.size());
      std::string_view rest = arguments_.rest_of(bytes);
      sent_ += std::ssize(rest);
      idle_ = {};
      up_->pass(rest, bytes.size());
    };
    local.room = [this] { down_->on_room(); };
    local.ended = [this](const stream::End& end) {
      tunnel_->close(Channel::kIn);
      on_end(&local_, rsync_.result(end, pass_.last));
    };
    remote.data = [this](Channel, std::string_view bytes) {
      down_->pass(http_head_.rest_of(bytes), bytes.size());
    };
    remote.room = [this] { up_->on_room(); };
    remote.ended = [this](const stream::End& end) {
      if (sent_ == 0 && !end.status) return finish(end.status);
      closed_ = true;
      up_->on_room();
      rsync_.pipe()->close(Channel::kIn);
    };
    rsync_.pipe()->listen(std::move(local));
    tunnel_->listen(std::move(remote));
  }

  // The local rsync prints the errors of both.
  void on_end(std::optional<Status>* side, const Status& status) {
    *side = status;
    if (!remote_) return;
    bool refused = !*remote_ && remote_->error().code != Code::kInternal;
    if (!rsync_.pipe() || (refused && (!local_ || remote_->error().code == Code::kInvalid)))
      return finish(*remote_);
    if (!local_) return;
    if (!*local_ && !*remote_ && !refused) local_->error().code = Code::kInternal;
    finish(*local_ ? *remote_ : *local_);
  }

  void watch() {
    static constexpr std::chrono::seconds kEvery{5}, kMaxIdle{60};
    timer_ = files_.ports_.clock.after(kEvery, [this] {
      // The move's limit for the pause also bounds the search for holes.
      bool searches = pass_.last && admitted_ && !rsync_.pipe();
      idle_ = searches || rsync_.has_progressed() ? bus::Duration() : idle_ + kEvery;
      if (idle_ >= kMaxIdle)
        return finish(
            Error(Code::kTimeout, fmt::format("no progress for {} seconds", kMaxIdle.count())));
      progress_(sent_);
      watch();
    });
  }

  void finish(const Status& status) {
    if (Done done = std::exchange(done_, nullptr)) done(status);
  }

  RsyncFiles& files_;
  stream::Ticket ticket_;
  CopyPass pass_;
  std::function<void(int64_t)> progress_;
  Done done_;
  Rsync rsync_;
  std::unique_ptr<stream::Stream> control_, tunnel_;
  std::optional<stream::Forwarder> up_, down_;
  // The target gives its rsync the greeting and the arguments by itself.
  PreambleFilter arguments_{{"\0\0", 2}}, http_head_{"\r\n\r\n"};
  std::optional<Status> local_, remote_;
  bool admitted_ = false, closed_ = false;
  int64_t sent_ = 0;
  bus::Duration idle_{};
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

MoveFiles::Work RsyncFiles::send(const Destination& to, const CopyPass& pass,
                                 std::function<void(int64_t)> progress, Done done) {
  if (!dialer_) dialer_ = std::make_unique<stream::StreamClient>(loop_, ports_);
  return std::make_shared<Outgoing>(*this, to.ticket, pass, std::move(progress), std::move(done));
}

}  // namespace kubus::kubelet
