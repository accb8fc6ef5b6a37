#include "tests/sim/plan/site.h"

#include <fmt/format.h>

#include <stdexcept>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/pods/eviction.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/plan/operations.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

plan::Operation operation_on(const std::string& object, plan::Operation::Verb verb) {
  std::vector<std::string> parts = split(object, '/');
  const schema::KindInfo* kind = schema::builtin_registry().by_user_word(parts.at(0));
  if (kind == nullptr) throw std::runtime_error("there is no kind " + parts[0]);
  return {.verb = verb,
          .api_version = kind->api_version(),
          .kind = kind->kind,
          .ns = parts.size() > 2 ? parts[1] : "",
          .name = parts.back(),
          .field_manager = "ann"};
}

}  // namespace

json::value yaml_value(std::string text, const std::vector<std::string>& arguments) {
  for (size_t i = 0; i < arguments.size(); ++i)
    text = replaced(text, fmt::format("${}", i + 1), arguments[i]);
  auto documents = codec::parse_yaml(text);
  if (!documents) throw std::runtime_error(documents.error().message + " in " + text);
  return documents->at(0).value;
}

plan::Operation creation(const std::string& object, const json::value& body) {
  plan::Operation out = operation_on(object, plan::Operation::Verb::kCreate);
  json::object whole = body.is_null() ? json::object() : body.as_object();
  whole["apiVersion"] = out.api_version;
  whole["kind"] = out.kind;
  make_object(whole, "metadata")["name"] = out.name;
  out.body = std::move(whole);
  return out;
}

plan::Operation merge_patch(const std::string& object, const json::value& body) {
  plan::Operation out = operation_on(object, plan::Operation::Verb::kPatch);
  out.body = body;
  return out;
}

plan::Operation deletion(const std::string& object) {
  return operation_on(object, plan::Operation::Verb::kDelete);
}

Site::Site(uint64_t seed, int nodes, bus::Duration quiet, int controllers)
    : cluster(seed, {.nodes = nodes, .controllers = controllers, .gateways = 0}),
      quiet_(quiet),
      ports_(cluster.outside("ann").ports()),
      admin_(ports_, cluster.client_options("admin")) {
  cluster.world.keep_trace(false);
  cluster.start();
  auto follow = [&](const char* group, const char* resource, kit::Informer::OnChange on_change) {
    kit::Informer& informer = informers_.emplace_back(
        ports_, admin_, kit::InformerOptions{.kind = &schema::builtin_kind(group, resource)});
    informer.on_change(std::move(on_change));
    informer.start();
  };
  for (const char* resource : {"problems", "clusterproblems"})
    follow("kubus.io", resource, [this](const auto& change) { on_problem(change); });
  // The status of a Pod that can't start keeps changing.
  follow("", "pods", [this](const kit::Informer::Change& c) {
    if (!c.before || !c.now || c.before.terminating() != c.now.terminating() ||
        c.before.field("status.phase") != c.now.field("status.phase"))
      note_change(c, c.now ? c.now.field("spec.nodeName").value_or("") : "");
  });
  cluster.world.run_for(std::chrono::seconds(5));
}

Site::~Site() = default;

void Site::note_change(const kit::Informer::Change& change, std::string_view detail) {
  changed_ = ports_.clock.now();
  if (!traces) return;
  const Object& object = change.now ? change.now : change.before;
  const char* verb = !change.now            ? "deleted"
                     : !change.before       ? "created"
                     : object.terminating() ? "terminating"
                                            : "changed";
  fmt::print("{} ms: {} {} {}\n", cluster.world.now_ns() / 1'000'000, object.key().str(), verb,
             detail);
}

void Site::on_problem(const kit::Informer::Change& change) {
  const Object& problem = change.now ? change.now : change.before;
  const auto* spec = diagnosis::spec_of(problem);
  std::string subject = fmt::format("{}/{}/{}", text_of(spec->subject()->kind()), problem.ns(),
                                    text_of(spec->subject()->name()));
  note_change(change, text_of(spec->reason()));
  if (change.now) {
    seen_[subject] = problems_[subject] = text_of(spec->reason());
  } else {
    problems_.erase(subject);
  }
}

Result<kit::Answer> Site::call(wire::RequestT request) {
  std::optional<Result<kit::Answer>> answer;
  admin_.call(std::move(request), [&](Result<kit::Answer> a) { answer.emplace(std::move(a)); });
  cluster.world.run_until([&] { return answer.has_value(); });  // the client has a timeout
  if (!*answer) return answer->error();
  for (size_t i = 0; i < (*answer)->reply().outcomes()->size(); ++i) {
    if (Status s = kit::status_of((*answer)->outcome(i)); !s) return s.error();
  }
  return *std::move(answer);
}

Status Site::write(const Operations& operations) {
  auto request = plan::request_of(operations, kinds());
  if (!request) return request.error();
  std::optional<size_t> refused;
  auto answer = inquiry::send_transaction(*this, *std::move(request), &refused);
  return answer ? Status() : answer.error();
}

void Site::rest() {
  changed_ = ports_.clock.now();
  if (!cluster.world.run_until([&] { return ports_.clock.now() - changed_ >= quiet_; },
                               std::chrono::hours(2)))
    throw std::runtime_error("the cluster doesn't come to rest");
}

Result<plan::Answer> Site::plan(const plan::Question& question, const rehearsal::Asker& asker,
                                const rehearsal::Limits& limits) {
  auto snapshot = rehearsal::Snapshot::read(*this);
  if (!snapshot) return snapshot.error();
  return rehearsal::rehearse(*snapshot, question, asker, limits);
}

void Site::drain(const plan::Question& question, Outcome* outcome) {
  using Action = pods::DrainDecision::Action;
  if (!write({merge_patch("node/" + question.node, yaml_value("spec: {unschedulable: true}"))}))
    throw std::runtime_error("the node can't be cordoned");
  std::vector<Object> victims =
      inquiry::read_objects(*this, {&schema::builtin_kind("", "pods"), "", {}}, "",
                            "spec.nodeName=" + question.node, Revision())
          .value();
  pods::DrainRules rules{question.drain.ignore_daemonsets, question.drain.force,
                         question.drain.delete_emptydir_data};
  std::erase_if(victims, [&](const Object& pod) {
    Action action = pods::decide_drain(pod, rules).action;
    outcome->refused = outcome->refused || action == Action::kRefuse;
    return action != Action::kEvict;
  });
  if (outcome->refused) return;
  for (const Object& pod : victims) {
    for (bus::Instant first = ports_.clock.now();;) {
      auto answer = call(pods::eviction_of(pod, -1).value());
      Code code = answer ? Code::kNotFound : answer.error().code;
      if (code == Code::kNotFound || code == Code::kConflict) break;
      outcome->drain_blocked =
          code != Code::kTooManyRequests || ports_.clock.now() - first > quiet_;
      if (outcome->drain_blocked) return;
      cluster.world.run_for(pods::kEvictionRetry);
    }
  }
}

Outcome Site::make(const plan::Question& question) {
  Outcome out;
  std::map<std::string, std::string> before = problems_;
  seen_.clear();
  if (question.type == plan::Question::Type::kDrain) drain(question, &out);
  if (question.type == plan::Question::Type::kOperations) out.refused = !write(question.operations);
  for (const auto& machine : cluster.machines()) {
    if (question.type == plan::Question::Type::kLose && machine->name == question.node)
      cluster.power_off(*machine);
  }
  if (out.refused) return out;
  rest();
  for (const auto& [subject, reason] : seen_) {
    auto old = before.find(subject);
    if (old == before.end() || (problems_.contains(subject) && old->second != reason))
      out.opened[subject] = reason;
  }
  for (const auto& entry : before) {
    if (!problems_.contains(entry.first)) out.ended.insert(entry.first);
  }
  return out;
}

}  // namespace kubus::sim
