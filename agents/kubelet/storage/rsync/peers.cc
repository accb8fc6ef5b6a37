// HTTPS to other kubelets, and the question whether a standby confirms its source.
#include <array>
#include <system_error>

#include "agents/kubelet/storage/rsync/rsync_files.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/net/bytestream/tcp.h"
#include "services/common/net/bytestream/tls.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kStandbyQuestionHeader = "kubus-standby";
// Their values are quoted, because they can be empty.
constexpr const char* kStandbyRoundHeader = "kubus-round";
constexpr const char* kStandbyReplyHeader = "kubus-reply";
// In the order of Confirmation.
constexpr std::array<const char*, 4> kConfirmationLines{"valid\n", "undecided\n", "superseded\n",
                                                        "unknown\n"};

bool means_unreachable(const Error& error) {
  for (const int code : {EHOSTUNREACH, EHOSTDOWN, ENETUNREACH, ENETDOWN, ETIMEDOUT}) {
    if (error.message.ends_with(std::system_category().message(code))) return true;
  }
  return false;
}

std::optional<std::string> quoted_header_in(std::string_view answer, const char* name) {
  const std::string start = std::string("\r\n") + name + ": \"";
  const size_t at = answer.find(start);
  if (at == std::string_view::npos) return std::nullopt;
  answer.remove_prefix(at + start.size());
  return std::string(answer.substr(0, answer.find("\"\r\n")));
}

}  // namespace

void RsyncFiles::call_peer(const std::string& endpoint, const std::string& target,
                           http::Headers headers, const stream::StreamHost::Dialed& done) {
  const std::string place = endpoint.substr(endpoint.rfind('/') + 1);
  const std::string address = place.substr(0, place.rfind(':'));
  const auto authority = read_file(options_.ca_file, Code::kUnavailable);
  if (!authority) return done(authority.error());
  const auto tls = stream::TlsClient::create({address, *authority});
  if (!tls) return done(tls.error());
  headers.emplace_back("Host", place);
  auto dialed = [=](Result<std::unique_ptr<stream::Stream>> tcp) {
    if (!tcp) return done(tcp.error());
    std::function<void()> shake_hands;
    auto open = [&](stream::Stream::Handlers h) {
      shake_hands = h.opened;
      (*tcp)->listen(std::move(h));
      return *std::move(tcp);
    };
    auto connection = tls->connect(open, {});
    connection->write(stream::Channel::kIn, http::request_head("GET", target, headers, 0));
    shake_hands();
    done(std::move(connection));
  };
  stream::dial_tcp(loop_, address, leading_integer<int>(place.substr(place.rfind(':') + 1)),
                   dialed);
}

struct RsyncFiles::Question : std::enable_shared_from_this<Question> {
  explicit Question(RsyncFiles& owner) : files(owner) {}

  // The kernel of a machine that runs accepts or refuses the connection, even if its kubelet hangs.
  void start(const Peer& peer, const std::string& subject) {
    constexpr std::chrono::seconds kMaxSilence{2};
    silence = Error(Code::kTimeout, "node " + peer.node + " doesn't answer");
    deadline = files.ports_.clock.after(kMaxSilence, [this] { finish(silence); });
    auto on_dialed = [this](Result<std::unique_ptr<stream::Stream>> dialed) {
      if (!dialed) return finish(means_unreachable(dialed.error()) ? silence : dialed.error());
      silence.code = Code::kUnavailable;
      connection = *std::move(dialed);
      stream::Stream::Handlers h;
      h.data = [this](stream::Channel, std::string_view bytes) { read(bytes); };
      h.ended = [this](const stream::End& end) {
        finish(end.status ? silence : end.status.error());
      };
      connection->listen(std::move(h));
    };
    files.call_peer(peer.endpoint, "/",
                    {{"Connection", "close"}, {kStandbyQuestionHeader, subject}},
                    lifetime.bind(on_dialed));
  }

  // No bytes are reported as consumed, so the stream's window bounds the text.
  void read(std::string_view bytes) {
    if (!text.append(bytes).starts_with("HTTP/1.1 200 ")) return;
    for (size_t i = 0; i < kConfirmationLines.size(); ++i) {
      if (text.ends_with(std::string("\r\n\r\n") + kConfirmationLines[i]))
        return finish(PeerAnswer{static_cast<Confirmation>(i),
                                 quoted_header_in(text, kStandbyRoundHeader),
                                 quoted_header_in(text, kStandbyReplyHeader).value_or("")});
    }
  }

  void finish(const Result<PeerAnswer>& answer) {
    const auto ended = files.questions_.extract(shared_from_this());
    done(answer);
  }

  RsyncFiles& files;
  std::function<void(const Result<PeerAnswer>&)> done;
  Error silence;
  std::string text;
  std::unique_ptr<stream::Stream> connection;
  std::unique_ptr<bus::Timer> begin, deadline;
  Lifetime lifetime;
};

void RsyncFiles::ask(const Peer& peer, const std::string& subject,
                     std::function<void(const Result<PeerAnswer>&)> done) {
  Question* question = questions_.insert(std::make_shared<Question>(*this)).first->get();
  question->done = std::move(done);
  question->begin = ports_.clock.after({}, [=] { question->start(peer, subject); });
}

// A question changes nothing, so knowing its subject is enough to get an answer. A PairCall has
// the key of its pair.
bool RsyncFiles::answer_question(http::Exchange& exchange) const {
  const std::string subject = exchange.request().header(kStandbyQuestionHeader);
  if (subject.empty()) return false;
  const PeerAnswer answer = on_question ? on_question(subject) : PeerAnswer{.round = ""};
  http::Headers headers;
  if (answer.round) headers.emplace_back(kStandbyRoundHeader, '"' + *answer.round + '"');
  if (!answer.reply.empty()) headers.emplace_back(kStandbyReplyHeader, '"' + answer.reply + '"');
  exchange.respond(200, "text/plain",
                   kConfirmationLines.at(static_cast<size_t>(answer.confirmation)),
                   std::move(headers));
  return true;
}

}  // namespace kubus::kubelet
