#include "services/bridge/sinks/targets.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "bus/subscription_subjects.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/strings.h"
#include "services/bridge/sinks/chat.h"
#include "services/bridge/sinks/endpoint.h"
#include "services/bridge/sinks/formats.h"
#include "services/bridge/sinks/grouped.h"
#include "services/bridge/sinks/heartbeat.h"
#include "services/bridge/sinks/links.h"
#include "services/bridge/sinks/mail_backlog.h"
#include "services/bridge/sinks/message_source.h"
#include "services/bridge/sinks/nats_subjects.h"
#include "services/bridge/sinks/receipt.h"
#include "services/common/kinds/targets/spec.h"

namespace kubus::bridge {
namespace {

using std::chrono::seconds;
using targets::Type;

constexpr size_t kMaxCloudEventBytes = 16 << 20;
constexpr size_t kMaxChatItems = 4096, kMaxBatchItems = 100;
// Slack accepts one message a second. After kChatBurst in a row, the pause doubles.
constexpr seconds kChatPause{1}, kMaxChatPause{30};
constexpr int kChatBurst = 5;
constexpr size_t kChatBacklogBytes = 512 << 10;
// Greylisting usually takes five minutes, and is no reason for an alarm.
constexpr std::chrono::minutes kDeferralGrace{10};
constexpr seconds kAlertRefresh{30}, kAlertRetry{5};
constexpr size_t kMaxResolvedAlerts = 1000;

Delivery delivery_of(const Receipt& receipt, size_t count) {
  if (receipt.is_taken()) return {.taken = count, .skipped = receipt.why};
  return {.problem = Error(Code::kUnavailable, receipt.why), .not_before = receipt.retry_after};
}

std::string cloudevent_text(const Item& item, const Message& message, std::string_view source,
                            size_t max_bytes) {
  if (message.type != Message::Type::kLost) return cloudevent_of(message, source, max_bytes);
  boost::json::value loss = boost::json::parse(item.text);
  loss.at("data").as_object()["message"] = json_of(message);
  return boost::json::serialize(loss);
}

// What all targets share: `done` runs from the loop, and items become messages.
class MessageSink : public TargetSink {
 public:
  explicit MessageSink(TargetContext context) : context_(std::move(context)), source_(context_) {}

  std::optional<std::string> encode(const kit::EventView& event,
                                    std::string_view /*source*/) const override {
    return source_.encode(event);
  }
  size_t most_event_bytes() const override { return kMaxCloudEventBytes; }
  void test(std::function<void(Status)> done) override { announce(sample(), std::move(done)); }

 protected:
  // Calls send(), or `done` with an error; never before it has returned.
  void read_and_send(Items items, size_t detailed, Done done) {
    start_ = context_.ports.clock.after(
        {}, [this, items = std::move(items), detailed, done = std::move(done)] {
          source_.read(items, detailed, [this, items, done](Result<std::vector<Message>> messages) {
            if (!messages) return done({.taken = 0, .problem = messages.error()});
            send(items, *messages, done);
          });
        });
  }
  virtual void send(const Items& items, Messages messages, Done done) = 0;

  Message sample() const {
    Message message = test_message(context_.client.options().cluster.value(), context_.ns,
                                   context_.name, context_.ports.clock.wall_ns());
    add_link(context_.dashboard, context_.client.kinds(), &message);
    return message;
  }
  const TargetContext& context() const { return context_; }
  MessageSource& source() { return source_; }

 private:
  TargetContext context_;
  MessageSource source_;
  std::unique_ptr<bus::Timer> start_;
};

class HttpTarget : public MessageSink {
 public:
  HttpTarget(TargetContext context, targets::Target target, Endpoint endpoint,
             std::unique_ptr<HttpClient> client)
      : MessageSink(std::move(context)),
        target_(std::move(target)),
        endpoint_(std::move(endpoint)),
        client_(std::move(client)) {}

  void deliver(Items items, Done done) override {
    read_and_send(std::move(items), is_chat(target_.type) ? kChatLines : SIZE_MAX, std::move(done));
  }
  size_t most_items() const override {
    if (is_chat(target_.type)) return kMaxChatItems;
    if (target_.type == Type::kJson || target_.type == Type::kPagerDuty) return 1;
    size_t wanted = target_.type == Type::kWebhook ? target_.batch : kMaxBatchItems;
    return std::clamp<size_t>(wanted, 1, accepted_items_);
  }
  std::string target() const override {
    return targets::origin_of(target_.type, endpoint_.address.url);
  }
  void announce(Message message, std::function<void(Status)> done) override {
    post({}, {&message, 1}, [done = std::move(done)](const Delivery& d) { done(d.problem); });
  }

 protected:
  void send(const Items& items, Messages messages, Done done) override {
    post(items, messages, std::move(done));
  }

  // `items` is empty for messages that don't come from the route. A refused message would block all
  // later ones, so a refused batch is halved, and a single message shortened and then skipped.
  void post(const Items& items, Messages messages, Done done) {
    Messages first_half = messages.first((messages.size() + 1) / 2);
    auto then = [this, items, half = std::vector(first_half.begin(), first_half.end()),
                 count = messages.size(), done = std::move(done)](const Receipt& receipt) {
      if (!receipt.is_refusal()) return done(delivery_of(receipt, count));
      if (count == 1 && reported_gap_ == half.front().revision) {
        return done({.taken = 1,
                     .skipped = fmt::format("the change of revision {} was skipped: {}",
                                            reported_gap_->value(), receipt.why)});
      }
      if (count == 1) return post_shortened(items, half.front(), receipt, done);
      if (receipt.outcome == Receipt::Outcome::kTooLarge) accepted_items_ = count / 2;
      Items part = items;
      part.resize(std::min(part.size(), half.size()));
      post(part, half, done);
    };
    attempt(items, messages, kMaxCloudEventBytes, std::move(then));
  }

  size_t recipient_count() const { return endpoint_.address.to.size(); }
  // Sends one request, which contains `messages`.
  virtual void transmit(HttpPost request, Messages /*messages*/, HttpClient::Done done) {
    client_->post(std::move(request), std::move(done));
  }

 private:
  void attempt(const Items& items, Messages messages, size_t max_event_bytes,
               std::function<void(const Receipt&)> done) {
    auto then = [this, count = messages.size(),
                 done = std::move(done)](const Result<ClientAnswer>& answer) {
      // Servers quote credentials in errors, in any encoding.
      done(receipt_of(target_.type, count, answer, !endpoint_.confidential));
    };
    transmit(request_for(items, messages, max_event_bytes), messages, std::move(then));
  }

  // Leaves out the object and the values.
  void post_shortened(const Items& items, const Message& whole, const Receipt& refusal, Done done) {
    bool has_object = whole.event && (target_.type == Type::kWebhook || target_.body);
    if (whole.changes.empty() && !has_object)
      return post_gap(items, whole, refusal, std::move(done));
    Message message = whole;
    message.changes.clear();
    if (target_.body) message.event.reset();
    attempt(items, {&message, 1}, 0,
            [this, items, whole, done = std::move(done)](const Receipt& receipt) {
              if (!receipt.is_refusal()) return done(delivery_of(receipt, 1));
              post_gap(items, whole, receipt, done);
            });
  }

  // Skips the message only if the target accepts the report of the gap. So a target that refuses
  // everything, for example for a wrong signature, loses nothing.
  void post_gap(const Items& items, const Message& refused, const Receipt& refusal, Done done) {
    if (!refused.revision || refused.type == Message::Type::kLost)
      return done(delivery_of(refusal, 1));
    cloudevents::Loss loss{Revision(refused.revision.value() - 1), refused.revision,
                           context().ports.clock.wall_ns(),
                           fmt::format("{}/{}", context().ns, context().name), "refused"};
    Item item{loss.until, {}, cloudevents::encode(loss, context().source)};
    Message gap = loss_message(item.text, refused.cluster);
    attempt({std::make_shared<const Item>(std::move(item))}, {&gap, 1}, 0,
            [this, items, refused, done = std::move(done)](const Receipt& receipt) {
              if (!receipt.is_taken()) return done(delivery_of(receipt, 1));
              // The target may have refused everything until now, so the message gets a last try.
              reported_gap_ = refused.revision;
              post(items, {&refused, 1}, done);
            });
  }

  HttpPost request_for(const Items& items, Messages messages, size_t max_event_bytes) const {
    HttpPost request{.url = endpoint_.address.url,
                     .message = {.headers = endpoint_.headers,
                                 .body = body_of(items, messages, max_event_bytes)}};
    // Replicas of Alertmanager don't pass alerts on to each other.
    request.to_all_endpoints = target_.type == Type::kAlertmanager;
    request.body_has_credentials = !endpoint_.address.to.empty();
    request.message.headers.emplace_back("Content-Type", content_type());
    sign(messages, &request);
    return request;
  }

  std::string content_type() const {
    if (target_.type == Type::kOtlp) return "application/x-protobuf";
    if (target_.type != Type::kWebhook) return "application/json";
    return fmt::format("{}; charset=utf-8",
                       target_.batch > 1 ? cloudevents::kBatchMediaType : cloudevents::kMediaType);
  }

  std::string body_of(const Items& items, Messages messages, size_t max_event_bytes) const {
    int64_t now = context().ports.clock.wall_ns();
    if (target_.type == Type::kEmail)
      return mail_text(endpoint_.address, messages, context().ports.random.uuid(), now);
    if (is_chat(target_.type) || target_.type == Type::kPagerDuty)
      return service_body(target_.type, endpoint_.address, messages, context().source);
    if (target_.type == Type::kAlertmanager) return alerts_body(messages, target_.labels, now);
    if (target_.type == Type::kOtlp) return otlp_body(messages, now);
    if (target_.body) return template_body(messages.front(), *target_.body);
    std::vector<std::string> events;
    for (size_t i = 0; i < messages.size(); ++i) {
      events.push_back(items.empty() ? cloudevent_of(messages[i], context().source, max_event_bytes)
                                     : cloudevent_text(*items[i], messages[i], context().source,
                                                       max_event_bytes));
    }
    return target_.batch > 1 ? cloudevents::batch(events) : std::move(events.front());
  }

  // Receivers drop requests whose id they have seen, so a batch that has grown gets another id.
  void sign(Messages messages, HttpPost* request) const {
    std::string id = fmt::format("{}_{}", context().uid, messages.front().id);
    if (messages.size() > 1) id.append("_").append(messages.back().id);
    int64_t now = std::chrono::nanoseconds(context().ports.clock.wall_ns()) / seconds(1);
    request->message.headers.emplace_back("webhook-id", id);
    request->message.headers.emplace_back("webhook-timestamp", std::to_string(now));
    if (endpoint_.signing_key.empty()) return;
    request->message.headers.emplace_back(
        "webhook-signature",
        webhook_signature(endpoint_.signing_key, id, now, request->message.body));
  }

  targets::Target target_;
  Endpoint endpoint_;
  size_t accepted_items_ = SIZE_MAX;      // lower after the target refused a batch as too large
  std::optional<Revision> reported_gap_;  // of the last refused message whose gap the target has
  std::unique_ptr<HttpClient> client_;
};

// Pauses after each message, so the next one contains everything that has happened meanwhile.
class ChatTarget : public HttpTarget {
 public:
  using HttpTarget::HttpTarget;

 protected:
  void send(const Items& items, Messages messages, Done done) override {
    if (context().ports.clock.now() > quiet_from_) in_a_row_ = 0;
    size_t bytes = 0;
    for (const auto& item : items) bytes += item->text.size();
    bool backlog = bytes > kChatBacklogBytes || items.size() == kMaxChatItems;
    post(items, messages, [this, backlog, done = std::move(done)](Delivery delivery) {
      seconds pause = kChatPause;
      if (delivery.problem && !backlog)
        pause = backoff_delay(kChatPause, kMaxChatPause, ++in_a_row_ - kChatBurst);
      delivery.not_before = std::max<bus::Duration>(delivery.not_before.value_or(pause), pause);
      quiet_from_ = context().ports.clock.now() + pause + kChatPause;
      done(std::move(delivery));
    });
  }

 private:
  int in_a_row_ = 0;
  bus::Instant quiet_from_;
};

// An e-mail is delivered once one recipient has it, so that a closed mailbox doesn't silence the
// others. Deferred recipients get its messages later, each in an e-mail of its own.
class MailTarget : public ChatTarget {
 public:
  using ChatTarget::ChatTarget;

  // A retry is part of a delivery, so the rights are checked before it and the position is saved
  // after it.
  void deliver(Items items, Done done) override {
    ChatTarget::deliver(std::move(items), [this, done = std::move(done)](Delivery delivery) {
      if (delivery.sent && delivery.skipped.empty()) delivery.skipped = backlog_.trouble(now(), {});
      retry_one([delivery, done](const Delivery& retry) mutable {
        delivery.sent = delivery.sent || retry.taken > 0;
        if (!retry.skipped.empty()) delivery.skipped = retry.skipped;
        done(std::move(delivery));
      });
    });
  }
  std::optional<Revision> first_held() const override { return backlog_.first_held(); }
  std::string trouble() const override { return backlog_.trouble(now(), kDeferralGrace); }

 protected:
  void send(const Items& items, Messages messages, Done done) override {
    if (messages.empty()) return done({.sent = false});
    ChatTarget::send(items, messages, std::move(done));
  }

 private:
  struct Retry {
    size_t recipient;
    std::optional<int> reply;  // to that recipient
  };

  bus::Instant now() const { return context().ports.clock.now(); }

  void transmit(HttpPost request, Messages messages, HttpClient::Done done) override {
    if (messages.front().type == Message::Type::kTest)
      return transmit_sample(std::move(request), std::move(done));
    request.recipients = retry_ ? std::vector{retry_->recipient} : backlog_.up_to_date();
    auto then = [this, sent = std::vector(messages.begin(), messages.end()),
                 done = std::move(done)](const Result<ClientAnswer>& answer) {
      if (answer && retry_) {
        retry_->reply = answer->recipient_replies.at(retry_->recipient);
      } else if (answer && answer->status / 100 == 2) {
        backlog_.add(sent, answer->recipient_replies, now());
        wake_for_retry();
      }
      done(answer);
    };
    ChatTarget::transmit(std::move(request), messages, std::move(then));
  }

  // A sample is never repeated, and fails unless each recipient gets it.
  void transmit_sample(HttpPost request, HttpClient::Done done) {
    for (size_t i = 0; i < recipient_count(); ++i) request.recipients.push_back(i);
    auto then = [this, done = std::move(done)](const Result<ClientAnswer>& answer) {
      if (!answer || answer->status / 100 != 2) return done(answer);
      std::string failure;
      for (const auto& [recipient, reply] : answer->recipient_replies) {
        if (reply / 100 == 2) backlog_.note_accepted(recipient, now());
        if (failure.empty()) failure = recipient_trouble(recipient, reply);
      }
      wake_for_retry();
      failure.empty() ? done(answer) : done(Error(Code::kUnavailable, failure));
    };
    ChatTarget::transmit(std::move(request), {}, std::move(then));
  }

  void retry_one(Done done) {
    const auto recipient = backlog_.take_due(now());
    if (!recipient) return done({});
    retry_ = Retry{*recipient, {}};
    post({}, backlog_.oldest(*recipient), [this, done = std::move(done)](const Delivery& delivery) {
      backlog_.end_retry(retry_->recipient, delivery.taken, retry_->reply, now());
      retry_.reset();
      wake_for_retry();
      done(delivery);
    });
  }

  void wake_for_retry() {
    retry_timer_.reset();
    const auto due = backlog_.next_due();
    if (!due) return;
    retry_timer_ = context().ports.clock.after(std::max(*due - now(), bus::Duration()), [this] {
      // The alarm about a lost majority has no route, and announces only once.
      context().wake ? context().wake() : retry_one([](const Delivery&) {});
    });
  }

  MailBacklog backlog_{recipient_count()};
  std::optional<Retry> retry_;  // while one is under way; only a sample can overlap it
  std::unique_ptr<bus::Timer> retry_timer_;
};

// Alertmanager keeps alerts in memory and for a limited time, so the open Problems are sent again
// and again. That never overlaps a delivery, or it could reopen an alert that was just resolved.
// Alertmanager ignores an end that is ahead of its own clock, so resolved alerts are repeated too,
// for as long as the last firing one lasts.
class AlertTarget final : public HttpTarget {
 public:
  AlertTarget(TargetContext context, targets::Target target, Endpoint endpoint,
              std::unique_ptr<HttpClient> client)
      : HttpTarget(std::move(context), std::move(target), std::move(endpoint), std::move(client)) {
    refresh_after({});
  }

  void deliver(Items items, Done done) override {
    waiting_ = [this, items = std::move(items), done = std::move(done)] {
      HttpTarget::deliver(items, [this, done](Delivery delivery) {
        busy_ = false;
        start_next();
        done(std::move(delivery));
      });
    };
    start_next();
  }
  std::string trouble() const override { return trouble_; }

 private:
  using AlertKey = std::tuple<std::string, std::string, std::string, std::string>;
  struct Resolved {
    Message message;
    bus::Instant until;
  };

  static AlertKey alert_key(const Message& m) {
    return {m.kind, m.ns, m.name, boost::json::serialize(m.opening)};
  }

  void send(const Items& items, Messages messages, Done done) override {
    for (const Message& m : messages) {
      if (m.type == Message::Type::kOpened) resolved_.erase(alert_key(m));
      if (m.type != Message::Type::kResolved || resolved_.size() >= kMaxResolvedAlerts) continue;
      Resolved& kept = resolved_[alert_key(m)] = {m, context().ports.clock.now() + kAlertLifetime};
      kept.message.event.reset();
      kept.message.changes.clear();
    }
    post(items, messages, std::move(done));
  }

  void add_resolved(std::vector<Message>* alerts) {
    for (const Message& open : *alerts) resolved_.erase(alert_key(open));
    bus::Instant now = context().ports.clock.now();
    std::erase_if(resolved_, [&](const auto& entry) { return entry.second.until < now; });
    for (const auto& [key, each] : resolved_) alerts->push_back(each.message);
  }

  void refresh_after(bus::Duration delay) {
    timer_ = context().ports.clock.after(delay, [this] {
      refresh_due_ = true;
      start_next();
    });
  }

  void start_next() {
    if (busy_ || (!refresh_due_ && !waiting_)) return;
    busy_ = true;
    if (!std::exchange(refresh_due_, false)) return std::exchange(waiting_, nullptr)();
    source().read_open_problems([this](Result<std::vector<Message>> open) {
      if (!open) return end_refresh(open.error());
      open_ = *std::move(open);
      add_resolved(&open_);
      refresh_from(0);
    });
  }

  void refresh_from(size_t first) {
    size_t count = std::min(open_.size() - first, most_items());
    if (count == 0) return end_refresh({});
    post({}, Messages(open_).subspan(first, count), [this, first](const Delivery& delivery) {
      if (!delivery.problem) return end_refresh(delivery.problem);
      refresh_from(first + delivery.taken);
    });
  }

  void end_refresh(const Status& status) {
    open_.clear();
    std::string trouble =
        status ? "" : fmt::format("{}; open alerts aren't refreshed", status.error().message);
    if (std::exchange(trouble_, trouble) != trouble && context().on_trouble) context().on_trouble();
    busy_ = false;
    refresh_after(status ? kAlertRefresh : kAlertRetry);
    start_next();
  }

  std::function<void()> waiting_;  // starts a delivery
  bool busy_ = false, refresh_due_ = false;
  std::vector<Message> open_;  // during a refresh; the resolved ones follow
  std::map<AlertKey, Resolved> resolved_;
  std::string trouble_;
  std::unique_ptr<bus::Timer> timer_;
};

class NatsTarget final : public MessageSink {
 public:
  NatsTarget(TargetContext context, const std::string& subject)
      : MessageSink(std::move(context)),
        events_(publisher(subject, "events")),
        samples_(publisher(subject, "samples")) {}

  void deliver(Items items, Done done) override {
    read_and_send(std::move(items), SIZE_MAX, std::move(done));
  }
  size_t most_items() const override { return kMaxBatchItems; }
  std::string target() const override { return events_->target(); }
  void announce(Message message, std::function<void(Status)> done) override {
    announcements_.emplace_back(std::move(message), std::move(done));
    if (announcements_.size() == 1) announce_next();
  }

 private:
  void announce_next() {
    Item item{{},
              {"kubus.io", "subscriptions", context().ns, context().name, ""},
              cloudevent_of(announcements_.front().first, context().source, SIZE_MAX)};
    samples_->deliver({std::make_shared<const Item>(std::move(item))}, [this](const Delivery& d) {
      auto done = std::move(announcements_.front().second);
      announcements_.erase(announcements_.begin());
      if (!announcements_.empty()) announce_next();
      done(d.problem);
    });
  }

  std::unique_ptr<NatsSubjects> publisher(const std::string& subject, const char* purpose) const {
    const TargetContext& c = context();
    const bus::Subjects& subjects = c.client.subjects();
    std::string root = fmt::format("{}.{}", bus::subscription_root(subjects, c.ns),
                                   subject.empty() ? bus::escape_token(c.name) : subject);
    // No namespace has this name, so readers of a namespace don't receive the markers.
    std::string markers = fmt::format("{}.{}.{}", bus::subscription_root(subjects, "MARKERS"),
                                      bus::escape_token(c.ns), purpose);
    return std::make_unique<NatsSubjects>(c.ports, subjects, NatsOptions{c.name, root, markers});
  }

  void send(const Items& items, Messages messages, Done done) override {
    Items encoded;
    for (size_t i = 0; i < items.size(); ++i) {
      encoded.push_back(std::make_shared<const Item>(Item{
          items[i]->revision, items[i]->object,
          cloudevent_text(*items[i], messages[i], context().source, events_->most_event_bytes())}));
    }
    events_->deliver(std::move(encoded), std::move(done));
  }

  std::unique_ptr<NatsSubjects> events_, samples_;
  std::vector<std::pair<Message, std::function<void(Status)>>> announcements_;
};

}  // namespace

Result<std::unique_ptr<TargetSink>> make_target(TargetContext context,
                                                const boost::json::value& target,
                                                const SecretData& secret) {
  using Made = std::unique_ptr<TargetSink>;
  auto parsed = targets::parse(target);
  if (!parsed) return parsed.error();
  const Type type = parsed->type;
  context.groups &= is_chat(type) || type == Type::kPagerDuty || type == Type::kJson;
  context.pairs_ends = type == Type::kPagerDuty;
  context.escalates = context.groups || context.severity != Severity::kInfo || type > Type::kNats;
  // An alert's labels otherwise follow from how its Problem opened.
  if (context.severity == Severity::kCritical) parsed->labels.emplace("severity", "critical");
  if (!context.escalates) context.sees_problems_in = nullptr;
  if (type == Type::kNats)
    return Made(std::make_unique<NatsTarget>(std::move(context), parsed->subject));
  auto endpoint = endpoint_for(*parsed, secret);
  if (!endpoint) return endpoint.error();
  MailAccount account{endpoint->address.from, endpoint->address.to,
                      secret_value(secret, "username"), secret_value(secret, "password"),
                      secret_value(secret, "ca.crt")};
  auto client = type == Type::kEmail ? context.mail(account) : context.http(account.ca_pem);
  if (!client) return client.error();
  if (type == Type::kHeartbeat)
    return make_heartbeat(std::move(context), parsed->interval, *std::move(endpoint),
                          *std::move(client));
  auto make = [&]<class T>(std::type_identity<T>) {
    return Made(std::make_unique<T>(std::move(context), *std::move(parsed), *std::move(endpoint),
                                    *std::move(client)));
  };
  if (context.groups && type == Type::kEmail)
    return make(std::type_identity<Grouped<MailTarget>>());
  if (type == Type::kEmail) return make(std::type_identity<MailTarget>());
  if (context.groups && is_chat(type)) return make(std::type_identity<Grouped<ChatTarget>>());
  if (context.groups) return make(std::type_identity<Grouped<HttpTarget>>());
  if (is_chat(type)) return make(std::type_identity<ChatTarget>());
  if (type == Type::kAlertmanager) return make(std::type_identity<AlertTarget>());
  return make(std::type_identity<HttpTarget>());
}

}  // namespace kubus::bridge
