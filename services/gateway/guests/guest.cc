#include "services/gateway/guests/guest.h"

#include <boost/json/parse.hpp>

#include "bus/kit/reports.h"
#include "schemas/guests/v1/guests_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/net/bytestream/tls.h"
#include "services/gateway/guests/kubelet_api.h"

namespace kubus::gateway {
namespace {

constexpr std::chrono::seconds kGuestTicketTime{30}, kSummaryInterval{5}, kSummaryTime{20};
constexpr size_t kMaxSummaryBytes = 2 << 20, kMaxOpeningStreams = 128;

}  // namespace

Guest::Guest(Parts parts, const Object& guest_node)
    : parts_(parts),
      name_(guest_node.name()),
      address_(text_of(get(guest_node.as<guests::v1::GuestNode>()->spec(),
                           &guests::v1::GuestNodeSpec::address))) {
  const bus::Subjects& subjects = parts_.client.subjects();
  commands_ = parts_.ports.bus.subscribe(subjects.node_commands(NodeName(name_)),
                                         std::bind_front(&Guest::on_command, this));
  questions_ =
      parts_.ports.bus.subscribe(bus::Pattern::given(subjects.stats("kubelet", name_).str()),
                                 std::bind_front(&Guest::on_question, this));
  measure();
}

void Guest::open(streaming::Request request, const Lifetime& owner, streaming::Done done) {
  const stream::TlsClient::Options options{
      .name = address_,
      .ca_pem = read_or_empty(parts_.files.ca),
      .certificate_pem = read_or_empty(parts_.files.certificate),
      .key_pem = read_or_empty(parts_.files.key)};
  if (options.ca_pem.empty() || options.certificate_pem.empty()) {
    return done(Error(Code::kUnavailable,
                      "the gateway has no certificate for guests; run `kubus up --restart` with "
                      "pki/ca.key in place"));
  }
  auto tls = stream::TlsClient::create(options);
  if (!tls) return done(tls.error());
  const reach::Destination to{.host = address_, .port = guests::kKubeletPort};
  request.host = reach::authority_of(to);
  request.peer = "the kubelet of guest " + name_;
  auto dial = [&](stream::Stream::Handlers h) { return parts_.dialer.dial(to, std::move(h)); };
  auto check_if_wanted = [this, watch = owner.watch()](const token::Certificate& shown) -> Status {
    if (watch.ended()) return Error(Code::kUnavailable, "the request was cancelled");
    return check(shown);
  };
  streaming::open(parts_.loop, tls->connect(dial, {}, check_if_wanted), std::move(request),
                  owner.watch(), std::move(done));
}

Status Guest::check(const token::Certificate& certificate) const {
  if (certificate.user != "system:node:" + name_)
    return Error(Code::kUnavailable, "its certificate belongs to " + printable(certificate.user));
  if (parts_.revoked.covers(certificate))
    return Error(Code::kUnavailable, "its certificate was revoked");
  return {};
}

// ---- streams ----

void Guest::on_command(const bus::Message& message) {
  const Payload aligned = Payload::copy_of(message.payload.view());
  flatbuffers::Verifier verifier(aligned.view().data(), aligned.view().size());
  auto command = std::make_shared<wire::StreamCommandT>();
  if (verifier.VerifyBuffer<wire::StreamCommand>(nullptr))
    flatbuffers::GetRoot<wire::StreamCommand>(aligned.view().data())->UnPackTo(command.get());
  if (!command->connect) return parts_.ports.log.warn("malformed command on " + message.subject);
  Status expected = parts_.host.expect(
      {command->ticket, command->client_key}, kGuestTicketTime,
      lifetime_.bind([this, command](Opened client) { serve(*command, std::move(client)); }));
  if (!expected) parts_.ports.log.warn("a stream of " + name_ + ": " + expected.error().message);
}

void Guest::serve(const wire::StreamCommandT& command, Opened client) {
  auto request = kubelet_request(command);
  if (!request) return client->end({request.error()});
  if (opening_.size() >= kMaxOpeningStreams)
    return client->end({Error(Code::kTooManyRequests, "too many streams wait for guest " + name_)});
  const std::string ticket = command.ticket;
  // A client that has gone counts for as long as its connection to the guest lasts.
  stream::Stream::Handlers h;
  h.ended = [this, ticket](const stream::End&) { opening_.at(ticket).reset(); };
  client->listen(std::move(h));
  if (!opening_.try_emplace(ticket, std::move(client)).second) return;
  open(*std::move(request), lifetime_, [this, ticket](Result<Opened> kubelet) {
    Opened waiting = std::move(opening_.extract(ticket).mapped());
    if (!waiting) return;
    if (!kubelet) return waiting->end({kubelet.error()});
    stream::Stream& bridged = *waiting;
    bridges_.try_emplace(ticket, std::move(waiting), *std::move(kubelet),
                         [this, ticket](const stream::End&) { bridges_.erase(ticket); });
    bridged.open();
  });
}

// ---- usage ----

// An empty answer means that there is no measurement, so nobody ever waits for a guest.
void Guest::on_question(const bus::Message& message) {
  for (const char* actor : {"gateway", "controllers", "admin"}) {
    if (!parts_.client.subjects().reply_belongs_to(message.reply, actor)) continue;
    const bool as_json = kit::expects_json(message.payload.view());
    Buffer answer;
    if (usage_) answer = kit::encode_answer(kit::Report::kUsage, *usage_, as_json);
    parts_.ports.bus.publish(bus::Subject::received(message.reply), answer);
  }
}

void Guest::measure() {
  timer_ = parts_.ports.clock.after(
      kSummaryTime, [this] { end_measurement(Error(Code::kTimeout, "its summary doesn't end")); });
  open({.target = kSummaryTarget}, measurement_, [this](Result<Opened> summary) {
    if (!summary) return end_measurement(summary.error());
    read_summary(*std::move(summary));
  });
}

void Guest::read_summary(Opened summary) {
  auto text = std::make_shared<std::string>();
  stream::Stream::Handlers h;
  h.data = [this, text](stream::Channel, std::string_view bytes) {
    if (text->append(bytes).size() > kMaxSummaryBytes)
      return end_measurement(Error(Code::kTooLarge, "its summary is too large"));
    summary_->consumed(bytes.size());
  };
  h.ended = [this, text](const stream::End&) { on_summary(*text); };
  summary_ = std::move(summary);
  summary_->listen(std::move(h));
}

void Guest::on_summary(const std::string& text) {
  constexpr int64_t kMsPerSecond = 1000;
  boost::system::error_code malformed;
  boost::json::value summary = boost::json::parse(text, malformed);
  if (malformed) return end_measurement(Error(Code::kUnavailable, "its summary is malformed"));
  auto on_pods = [this, summary = std::move(summary)](const Result<kit::Page>& pods) {
    if (!pods) return end_measurement(pods.error());
    const int64_t now_ms = parts_.ports.clock.wall_seconds() * kMsPerSecond;
    end_measurement(usage_of_summary(summary, pods->items, now_ms));
  };
  parts_.client.list_all(schema::builtin_kind("", "pods"), "", "", "spec.nodeName=" + name_,
                         measurement_.bind(std::move(on_pods)));
}

void Guest::end_measurement(Result<boost::json::object> usage) {
  if (!usage && (usage_ || usage_.error().message != usage.error().message))
    parts_.ports.log.warn("no usage of guest " + name_ + ": " + usage.error().message);
  usage_ = std::move(usage);
  measurement_.end_callbacks();
  summary_.reset();
  timer_ = parts_.ports.clock.after(kSummaryInterval, [this] { measure(); });
}

}  // namespace kubus::gateway
