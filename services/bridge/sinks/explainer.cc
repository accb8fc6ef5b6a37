#include "services/bridge/sinks/explainer.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/reports.h"
#include "bus/questions.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/bridge/sinks/cause.h"

namespace kubus::bridge {
namespace {

// Rights can change, so a cause isn't repeated for long without a new question.
constexpr std::chrono::minutes kRenewCauseAfter{2}, kCauseLifetime{3};
constexpr std::chrono::seconds kQuestionTimeout{10}, kLateMessage{10};
constexpr std::chrono::milliseconds kAskAgainAfter{500};
constexpr size_t kMaxRepeatedCauses = 50, kMaxKnownCauses = 500;

// Returns "" unless the message is about an open Problem. Another reason or start has another
// cause.
std::string open_problem_uid(const Message& m) {
  auto problem = m.type == Message::Type::kOpened && m.event ? m.event->object() : std::nullopt;
  if (!problem) return "";
  boost::json::value spec = codec::part_to_value(problem->kind(), problem->bytes(), "spec");
  return fmt::format("{} {} {}", problem->uid(), text_in(spec, "reason"), text_in(spec, "start"));
}

}  // namespace

Explainer::Explainer(const TargetContext& context)
    : context_(context),
      ports_(context.ports),
      inbox_(context.client.subjects()
                 .reply(context.client.options().actor, ports_.random.uuid())
                 .str()),
      answers_(ports_.bus.subscribe(bus::Pattern::given(inbox_ + ".*"),
                                    [this](const bus::Message& m) { on_answer(m); })) {}

void Explainer::explain(std::vector<Message> messages, size_t count, Done done) {
  waiting_ = std::move(messages);
  done_ = std::move(done);
  waiting_since_ = ports_.clock.now();
  if (waiting_since_ >= period_end_) {
    period_end_ = waiting_since_ + kWaitPeriod;
    wait_left_ = kMaxWait;
  }
  if (wait_left_ <= bus::Duration()) count = 0;
  for (size_t i = 0; i < std::min(count, waiting_.size()); ++i) request(waiting_[i], true);
  bool waits = std::ranges::any_of(questions_, &Question::awaited);
  deadline_ = ports_.clock.after(waits ? wait_left_ : bus::Duration(), [this] { end_wait(); });
  ask_next();
}

void Explainer::explain_again(std::vector<Message>* messages) {
  std::ranges::stable_sort(*messages, std::greater<>(), &Message::start_ns);
  for (size_t i = 0; i < std::min(messages->size(), kMaxRepeatedCauses); ++i) {
    if (questions_.size() < kMaxRepeatedCauses) request((*messages)[i], false);
  }
  add_known(messages);
  ask_next();
}

void Explainer::request(const Message& m, bool awaited) {
  // Such a Problem causes no alarm yet, and its cause is clearer later.
  if (context_.groups && m.lull != subscriptions::Lull::kNone) return;
  std::string uid = open_problem_uid(m);
  auto known = known_.find(uid);
  if (uid.empty() ||
      (known != known_.end() && ports_.clock.now() < known->second.at + kRenewCauseAfter))
    return;
  if (auto asked = std::ranges::find(questions_, uid, &Question::uid); asked != questions_.end()) {
    asked->awaited |= awaited;
    return;
  }
  std::string typed = typed_name_of(m.api_version, m.kind, "");
  boost::json::object body{
      {"subscription", fmt::format("{}/{}/{}", context_.ns, context_.name, context_.generation)},
      {"kind", typed.substr(0, typed.size() - 1)},
      {"name", m.name}};
  if (!m.ns.empty()) body["namespace"] = m.ns;
  // By now the object can have another problem, with another cause.
  if (bus::Duration(ports_.clock.wall_ns() - m.time_ns) > kLateMessage)
    body["at"] = m.revision.value();
  questions_.push_back({uid, std::move(body), awaited});
}

void Explainer::add_known(std::vector<Message>* messages) {
  bus::Instant now = ports_.clock.now();
  std::erase_if(known_, [&](const auto& one) { return one.second.at + kCauseLifetime < now; });
  for (Message& m : *messages) {
    add_severity(&m);
    if (auto known = known_.find(open_problem_uid(m)); known != known_.end())
      add_cause(known->second.cause, &m);
  }
}

void Explainer::ask_next() {
  if (timeout_ || questions_.empty()) return;
  std::ranges::stable_partition(questions_, &Question::awaited);
  timeout_ = ports_.clock.after(kQuestionTimeout, [this] { end_question(); });
  search();
}

// Repeats the search for a gateway until one answers.
void Explainer::search() {
  send("", "", kit::encode_report(kit::Report::kQuery, boost::json::object()));
  retry_ = ports_.clock.after(kAskAgainAfter, [this] { search(); });
}

void Explainer::send(std::string_view gateway, std::string_view route, ByteView body) {
  const kit::Client& client = context_.client;
  auto reply = bus::Subject::received(fmt::format("{}.{}", inbox_, ++sent_));
  ports_.bus.publish(
      bus::question(client.subjects(), client.options().actor.value(), gateway, route), body,
      &reply);
  searching_ = gateway.empty();
  retry_.reset();
}

void Explainer::on_answer(const bus::Message& message) {
  if (!timeout_ || message.subject != fmt::format("{}.{}", inbox_, sent_)) return;
  kit::Report expected = searching_ ? kit::Report::kGatewayName : kit::Report::kDiagnosis;
  auto answer = kit::decode_report(expected, message.payload.view());
  if (!answer) return;
  if (std::string_view gateway = text_in(*answer, "gateway"); !gateway.empty()) {
    bool as_json = !kit::is_table(expected, message.payload.view());
    return send(
        gateway, "diagnosis",
        kit::encode_answer(kit::Report::kDiagnosisQuestion, questions_.front().body, as_json));
  }
  if (int64_t code = number_in(*answer, "code"); code == 429 || code == 503) {
    retry_ = ports_.clock.after(kAskAgainAfter, [this] { search(); });
    return;
  }
  if (known_.size() >= kMaxKnownCauses)
    known_.erase(
        std::ranges::min_element(known_, {}, [](const auto& one) { return one.second.at; }));
  known_[questions_.front().uid] = {cause_in(*answer), ports_.clock.now()};
  end_question();
}

void Explainer::end_question() {
  questions_.pop_front();
  retry_.reset();
  timeout_.reset();
  ask_next();
  if (done_ && std::ranges::none_of(questions_, &Question::awaited)) end_wait();
}

void Explainer::end_wait() {
  wait_left_ -= ports_.clock.now() - waiting_since_;
  if (timeout_) questions_.front().awaited = false;
  std::erase_if(questions_, std::mem_fn(&Question::awaited));
  deadline_.reset();
  add_known(&waiting_);
  std::exchange(done_, nullptr)(std::exchange(waiting_, {}));
}

}  // namespace kubus::bridge
