#include "services/rehearsal/program/run.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>
#include <map>
#include <optional>

#include "bus/kit/client.h"
#include "bus/kit/reports.h"
#include "bus/rehearsal_subjects.h"
#include "schemas/bus/rehearsal_generated.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/plan/operations.h"
#include "services/rehearsal/rehearse.h"

namespace kubus::rehearsal {
namespace {

// A gateway that still runs has ended the process long before.
constexpr std::chrono::seconds kMaxIdleTime{60};

Result<kit::Answer> first_error_in(Result<kit::Answer> answer) {
  const auto* outcomes = answer ? answer->reply().outcomes() : nullptr;
  for (size_t i = 0; outcomes != nullptr && i < outcomes->size(); ++i) {
    if (Status s = kit::status_of(answer->outcome(i)); !s) return s.error();
  }
  return answer;
}

Result<boost::json::value> admitted_value(const wire::AdmittedObjectT& admitted) {
  if (!admitted.json.empty()) return codec::parse_json(admitted.json, nullptr);
  schema::KindInfo kind = plan::admitted_kind(admitted.api_version, admitted.kind);
  if (!codec::verify(kind, admitted.object)) return Error(Code::kBadRequest, "invalid FlatBuffer");
  boost::json::value out = codec::to_value(kind, admitted.object);
  out.as_object().insert({{"apiVersion", admitted.api_version}, {"kind", admitted.kind}});
  return out;
}

class PlanRun : public inquiry::Source {
 public:
  PlanRun(bus::Host& host, const bus::Credentials& credentials, const std::string& run)
      : host_(host),
        ports_(host.ports()),
        client_(ports_, {ClusterName(credentials.cluster), Actor(credentials.actor)}),
        answers_(bus::Subject::received(bus::rehearsal_answers(client_.subjects(), run).str())),
        questions_(ports_.bus.subscribe(bus::rehearsal_questions(client_.subjects(), run),
                                        [this](const bus::Message& m) { on_question(m); })),
        state_(ports_.bus.watch_state([this](bus::BusState state) {
          if (state == bus::BusState::kConnected && asker_.empty()) (void)publish({});
        })) {}

  Status serve() {
    if (!wait([&] { return !asker_.empty(); }))
      return Error(Code::kTimeout, "no question has arrived");
    Result<plan::Answer> answer = answer_question();
    wire::RehearsalAnswerT message;
    if (answer && asked_.plan.empty()) {
      message.answer = boost::json::serialize(plan::answer_json(*answer));
    } else if (answer) {
      message.plan = kit::encode_report(kit::Report::kPlanAnswer, plan::answer_json(*answer));
    }
    if (!answer) {
      publish_error(answer.error());
    } else if (!publish(message)) {
      publish_error({Code::kTooLarge, "the answer exceeds 4 MiB; plan the change in parts"});
    }
    wait([] { return false; });
    return {};
  }

  Result<kit::Answer> call(wire::RequestT request) override {
    auto answer = std::make_shared<Result<kit::Answer>>(
        Error(Code::kUnavailable, "the rehearsal was stopped"));
    auto answered = std::make_shared<bool>(false);
    client_.call(std::move(request), [answer, answered](Result<kit::Answer> got) {
      *answer = std::move(got);
      *answered = true;
    });
    wait([&] { return *answered; });
    return first_error_in(*answer);
  }
  const schema::Registry& kinds() const override { return client_.kinds(); }
  int64_t now_ns() override { return asked_.time != 0 ? asked_.time : ports_.clock.wall_ns(); }

 private:
  // Returns false after kMaxIdleTime, or if the process is to end.
  bool wait(const std::function<bool()>& done) {
    bool late = false;
    auto timer = ports_.clock.after(kMaxIdleTime, [&] { late = true; });
    while (!done() && !late && host_.loop().run_one() != 0) {
    }
    return done();
  }

  bool publish(const wire::RehearsalAnswerT& message) {
    flatbuffers::FlatBufferBuilder builder;
    builder.Finish(wire::RehearsalAnswer::Pack(builder, &message));
    return ports_.bus.publish(answers_, {builder.GetBufferPointer(), builder.GetSize()});
  }

  void publish_error(const Error& error) {
    wire::RehearsalAnswerT message;
    message.failure = std::make_unique<wire::FailureT>();
    message.failure->reason = status_reason(error.code);
    message.failure->message = error.message;
    (void)publish(message);
  }

  void on_question(const bus::Message& message) {
    ByteView bytes = message.payload.view();
    flatbuffers::Verifier verifier(bytes.data(), bytes.size());
    if (!asker_.empty() || !verifier.VerifyBuffer<wire::RehearsalQuestion>()) return;
    asked_ = {};
    flatbuffers::GetRoot<wire::RehearsalQuestion>(bytes.data())->UnPackTo(&asked_);
    if (asked_.admitted) admitted_[asked_.admitted->operation] = *asked_.admitted;
    if (!asked_.plan.empty())
      asked_.question = kit::report_as_text(kit::Report::kPlanQuestion, asked_.plan);
    if (asked_.question.empty()) return;
    asker_ =
        bus::unescape_token(message.subject.substr(message.subject.rfind('.') + 1)).value_or("");
  }

  Result<plan::Question> read_question() const {
    auto question = plan::parse_question(asked_.question);
    if (!question) return question;
    for (const auto& [index, admitted] : admitted_) {
      auto object = admitted_value(admitted);
      if (!object || index >= question->operations.size())
        return Error(Code::kInternal, "the gateway sent a malformed object");
      question->operations[index].admitted = *std::move(object);
    }
    return question;
  }

  Result<plan::Answer> answer_question() {
    auto question = read_question();
    if (!question) return question.error();
    bool is_client = asker_ == "gateway";
    if (is_client && !asked_.on_behalf_of)
      return Error(Code::kInternal, "the gateway named no user");
    bus::Instant end = started_ + std::chrono::milliseconds(asked_.limit_ms);
    Limits limits{.expired = [this, end] { return ports_.clock.now() >= end; }};
    auto snapshot = Snapshot::read(*this, limits);
    if (!snapshot && snapshot.error().code == Code::kForbidden) {
      return Error(Code::kUnavailable,
                   fmt::format("a store of an earlier release doesn't serve plans; upgrade all "
                               "machines of the control plane ({})",
                               snapshot.error().message));
    }
    if (!snapshot) return snapshot.error();
    return rehearse(*snapshot, *question,
                    is_client ? Asker{.user = asked_.on_behalf_of.get()} : Asker{.actor = asker_},
                    limits);
  }

  bus::Host& host_;
  bus::Ports ports_;
  bus::Instant started_ = ports_.clock.now();  // the gateway's limit also counts from the start
  kit::Client client_;
  bus::Subject answers_;
  std::string asker_;  // "": the question hasn't arrived
  wire::RehearsalQuestionT asked_;
  std::map<size_t, wire::AdmittedObjectT> admitted_;  // by operation
  std::unique_ptr<bus::Subscription> questions_, state_;
};

}  // namespace

Status serve_one_plan(bus::Host& host, const bus::Credentials& credentials,
                      const std::string& run) {
  return PlanRun(host, credentials, run).serve();
}

}  // namespace kubus::rehearsal
