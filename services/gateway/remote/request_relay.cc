#include "services/gateway/remote/request_relay.h"

#include <algorithm>

#include "schemas/bus/verbs.h"
#include "schemas/bus/walked_bytes.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/net/bytestream/tickets.h"

namespace kubus::gateway {
namespace {

constexpr size_t kMaxUnanswered = 64, kMaxQueuedReplyBytes = 8 << 20, kEnvelopeBytes = 1024;
constexpr bus::Duration kMinRepeatTime = std::chrono::seconds(1),
                        kAnswerTime = std::chrono::seconds(5);

// A verified FlatBuffer inside a new one, whose tables can refer to its parts. The parts keep
// their alignment, and fields that only newer programs know.
class Embedded {
 public:
  Embedded(flatbuffers::FlatBufferBuilder* builder, ByteView bytes) : start_(bytes.data()) {
    builder->PreAlign(bytes.size(), sizeof(uint64_t));
    builder->TrackMinAlign(sizeof(uint64_t));
    builder->PushBytes(bytes.data(), bytes.size());
    size_ = builder->GetSize();
  }

  template <class T>
  flatbuffers::Offset<T> operator()(const T* part) const {
    if (part == nullptr) return {};
    auto at = static_cast<flatbuffers::uoffset_t>(reinterpret_cast<const uint8_t*>(part) - start_);
    return flatbuffers::Offset<T>(size_ - at);
  }

 private:
  const uint8_t* start_;
  flatbuffers::uoffset_t size_ = 0;
};

// Verifies the fields that in_name_of() takes. Unlike the generated verifier, it rejects a request
// that shows the same bytes again and again, and takes linear time.
const wire::Request* verified_request(ByteView bytes) {
  using R = wire::Request;
  flatbuffers::Verifier v(bytes.data(), bytes.size());
  if (bytes.empty() || v.VerifyOffset(0) == 0) return nullptr;
  const auto* table = flatbuffers::GetRoot<flatbuffers::Table>(bytes.data());
  const auto* request = flatbuffers::GetRoot<R>(bytes.data());
  auto scalar = [&](flatbuffers::voffset_t field, auto type) {
    return table->VerifyField<decltype(type)>(v, field, sizeof type);
  };
  bool valid = table->VerifyTableStart(v) && scalar(R::VT_VERSION, uint16_t()) &&
               scalar(R::VT_DEADLINE_MS, int64_t()) && scalar(R::VT_MIN_REVISION, uint64_t()) &&
               scalar(R::VT_DRY_RUN, uint8_t()) && scalar(R::VT_ATOMIC, uint8_t()) &&
               table->VerifyOffset(v, R::VT_ID) && v.VerifyString(request->id()) &&
               table->VerifyOffset(v, R::VT_CAUSE) && v.VerifyTable(request->cause()) &&
               table->VerifyOffsetRequired(v, R::VT_OPERATIONS) &&
               v.VerifyVector(request->operations()) && request->operations()->size() > 0;
  if (!valid) return nullptr;
  size_t walked = 0;
  for (const wire::Operation* op : *request->operations()) {
    if (!op->Verify(v) || (walked += walked_bytes(*op)) > bytes.size()) return nullptr;
  }
  return request;
}

// For these the store relies on the gateway: it authorizes a proxy stream for one HTTP method, and
// answers reads of metrics with the whole Pods and Nodes to measure. It doesn't check the
// results of conversion webhooks.
bool is_for_gateway_only(const wire::Request& request) {
  return std::any_of(
      request.operations()->begin(), request.operations()->end(), [](const wire::Operation* op) {
        return text_of(op->subresource()) == "proxy" || text_of(op->group()) == "metrics.k8s.io" ||
               op->converted_old() != nullptr || op->converted_new() != nullptr;
      });
}

// The store answers a known id of an actor with the earlier reply, and events show ids. All users
// share the gateway's actor, so each gets ids of their own, the same through every gateway.
std::string id_prefix_of(const wire::RequestT& identity) {
  constexpr size_t kHashBytes = 8;
  std::string names = identity.on_behalf_of->user;
  if (identity.impersonate) names.append(1, '\0').append(identity.impersonate->user);
  auto digest = secrets::sha256(as_bytes(names));
  return to_hex({digest.data(), kHashBytes}) + "-";
}

std::optional<bus::Subject> subject_for(const wire::Request& request, const kit::Client& client) {
  const wire::Operation& first = *request.operations()->Get(0);
  std::string_view group = text_of(first.group()), resource = text_of(first.resource());
  if (group.empty() && first.lane() != nullptr) group = text_of(first.lane()->group());
  if (resource.empty() && first.lane() != nullptr) resource = text_of(first.lane()->resource());
  if (std::max(group.size(), resource.size()) > remote::kMaxNameBytes) return std::nullopt;
  return client.subjects().api(client.options().actor, wire::name_of(first.verb()), group,
                               resource);
}

// Takes only the fields that a client may choose: no identity, source or fence.
flatbuffers::DetachedBuffer in_name_of(const wire::RequestT& identity, const std::string& id,
                                       const wire::Request& request, ByteView bytes) {
  flatbuffers::FlatBufferBuilder builder(bytes.size() + kEnvelopeBytes);
  Embedded given(&builder, bytes);
  auto id_text = builder.CreateString(id), source = builder.CreateString(identity.source);
  auto user = wire::CreateIdentity(builder, identity.on_behalf_of.get());
  flatbuffers::Offset<wire::Identity> other;
  if (identity.impersonate) other = wire::CreateIdentity(builder, identity.impersonate.get());
  wire::RequestBuilder out(builder);
  out.add_deadline_ms(request.deadline_ms());
  out.add_min_revision(request.min_revision());
  out.add_id(id_text);
  out.add_on_behalf_of(user);
  out.add_impersonate(other);
  out.add_source(source);
  out.add_cause(given(request.cause()));
  out.add_operations(given(request.operations()));
  out.add_version(request.version());
  out.add_dry_run(request.dry_run());
  out.add_atomic(request.atomic());
  builder.Finish(out.Finish());
  return builder.Release();
}

}  // namespace

RequestRelay::RequestRelay(const RemotePeer& peer, std::function<void(stream::Ticket)> on_ticket,
                           std::function<void()> on_room)
    : peer_(peer),
      on_ticket_(std::move(on_ticket)),
      on_room_(std::move(on_room)),
      id_prefix_(id_prefix_of(peer.identity)),
      reply_to_(
          peer.client.subjects().reply(peer.client.options().actor, peer.ports.random.uuid())),
      replies_(peer.ports.bus.subscribe(
          bus::Pattern::given(reply_to_.str()),
          [this](const bus::Message& message) { on_replies(message.payload.view()); })) {}

bool RequestRelay::full() const {
  return unanswered_.size() >= kMaxUnanswered;
}

bool RequestRelay::relay(ByteView bytes) {
  const auto* request = verified_request(bytes);
  if (request == nullptr || is_for_gateway_only(*request)) return false;
  std::string_view given_id = text_of(request->id());
  auto subject = subject_for(*request, peer_.client);
  if (!subject || given_id.empty() || given_id.size() > remote::kMaxNameBytes) return false;
  std::string id = id_prefix_ + std::string(given_id);
  bus::Clock& clock = peer_.ports.clock;
  auto earlier = unanswered_.find(id);
  if (earlier == unanswered_.end() ? full() : clock.now() - earlier->second.sent < kMinRepeatTime)
    return true;
  auto sent = in_name_of(peer_.identity, id, *request, bytes);
  if (peer_.ports.bus.publish(*subject, {sent.data(), sent.size()}, &reply_to_))
    unanswered_[id] = {clock.now(), clock.after(kAnswerTime, [this, id] { release(id); })};
  return true;
}

void RequestRelay::on_replies(ByteView bytes) {
  Buffer message(bytes.begin(), bytes.end());
  flatbuffers::Verifier verifier(message.data(), message.size());
  if (message.empty() || !verifier.VerifyBuffer<wire::Replies>(nullptr)) return;
  const auto* root = flatbuffers::GetRoot<wire::Replies>(message.data());
  if (root->replies() == nullptr) return;
  for (const wire::Reply* reply : *root->replies()) {
    withhold_tickets(*reply, &message);
    release(string_of(reply->id()));
  }
  if (peer_.queued_bytes() > kMaxQueuedReplyBytes) return;
  flatbuffers::FlatBufferBuilder builder(message.size() + kEnvelopeBytes);
  Embedded given(&builder, message);
  std::vector<flatbuffers::Offset<wire::Reply>> replies;
  for (const wire::Reply* reply : *root->replies()) {
    std::string_view id = text_of(reply->id());
    if (!id.starts_with(id_prefix_)) continue;
    id.remove_prefix(id_prefix_.size());
    replies.push_back(
        wire::CreateReply(builder, reply->version(), builder.CreateString(id.data(), id.size()),
                          given(reply->failure()), given(reply->outcomes()), reply->time_ms()));
  }
  builder.Finish(wire::CreateReplies(builder, builder.CreateVector(replies)));
  peer_.send(remote::FrameType::kReplies, 0,
             as_text({builder.GetBufferPointer(), builder.GetSize()}));
}

// With its keys the client could reach the kubelet itself, and keep the stream after its user was
// deleted.
void RequestRelay::withhold_tickets(const wire::Reply& reply, Buffer* message) {
  if (reply.outcomes() == nullptr) return;
  for (const wire::Outcome* outcome : *reply.outcomes()) {
    const wire::Ticket* t = outcome->ticket();
    if (t == nullptr) continue;
    on_ticket_(*stream::ticket_of(*outcome));
    for (const auto* text : {t->endpoint(), t->server_key(), t->client_key(), t->client_secret()}) {
      if (text != nullptr)
        std::fill_n(message->begin() + (text->Data() - message->data()), text->size(), '-');
    }
  }
}

void RequestRelay::release(const std::string& id) {
  auto entry = unanswered_.extract(id);  // its timer may own `id`
  on_room_();
}

}  // namespace kubus::gateway
