#include "services/history/plan/planning.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <numeric>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/concealed.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/plan/operations.h"
#include "services/history/undo/undo.h"

namespace kubus::plan {
namespace {

// Whether the real change would get the same error.
bool is_refusal(const Error& error) {
  using enum Code;
  return error.code != kTimeout && error.code != kUnavailable && error.code != kUnauthorized &&
         error.code != kTooLarge;
}

ObjectName name_of_key(const ObjectKey& key) {
  return {key.kind->api_version(), key.kind->kind, key.ns, key.name};
}

Operation operation_of_step(const undo::UndoStep& step) {
  using enum undo::UndoStep::Action;
  Operation op;
  op.verb = step.action == kCreate  ? Operation::Verb::kCreate
            : step.action == kPatch ? Operation::Verb::kPatch
                                    : Operation::Verb::kDelete;
  op.api_version = step.key.kind->api_version();
  if (step.action == kCreate && !text_in(step.body, "apiVersion").empty())
    op.api_version = text_in(step.body, "apiVersion");
  op.kind = step.key.kind->kind;
  op.ns = step.key.ns;
  op.name = step.key.name;
  op.subresource = step.subresource;
  op.body = step.body;
  op.field_manager = patch::kUndoManager;
  op.propagation = Operation::Propagation::kBackground;
  return op;
}

// Stands for a new value of a Secret, in base64 and as text. It differs from kConcealedData.
constexpr std::string_view kNewData = "eyB9", kNewText = "{ }";

// A JSON patch can put a value anywhere in a Secret, so a text stays only if it is in the metadata
// of the concealed result. Tests would fail on concealed values.
void conceal_json_patch(boost::json::array* steps, const boost::json::value& result) {
  auto conceal = [&](boost::json::value* value) {
    bool is_public = !value->is_structured() && !value->is_string();
    for (const char* map : {"labels", "annotations"}) {
      for (const auto& member : object_in(value_in(result, "metadata"), map))
        is_public |= member.value() == *value;
    }
    if (is_public) return;
    value->is_string() ? void(*value = kNewData) : void(value->emplace_object());
  };
  auto tests =
      std::ranges::remove_if(*steps, [](const auto& s) { return text_in(s, "op") == "test"; });
  steps->erase(tests.begin(), tests.end());
  for (boost::json::value& step : *steps) {
    boost::json::value* value = step.is_object() ? step.get_object().if_contains("value") : nullptr;
    std::string_view path = text_in(step, "path");
    bool is_harmless = path.starts_with("/metadata/labels") || path == "/type" ||
                       path.starts_with("/metadata/finalizers") ||
                       path.starts_with("/metadata/ownerReferences");
    if (value == nullptr || is_harmless) continue;
    if (!value->is_object()) conceal(value);
    if (!value->is_object()) continue;
    for (auto& member : value->get_object()) conceal(&member.value());
  }
}

// A patch can repeat a value that only its result has.
void keep_annotations_of(const boost::json::value& result, boost::json::object* body) {
  const boost::json::object given = object_in(value_in(*body, "metadata"), "annotations");
  for (const auto& member : given) {
    if (member.value().is_null() ||
        object_in(value_in(result, "metadata"), "annotations").contains(member.key()))
      continue;
    make_object(make_object(*body, "metadata"), "annotations").erase(member.key());
  }
}

// Conceals the values, as a snapshot does. The keys for which `is_new` holds get another
// placeholder, so the fork sees a change.
void conceal_object(boost::json::object* object,
                    const std::function<bool(std::string_view)>& is_new) {
  conceal_values(object);
  for (auto [map, shown] : {std::pair("data", kNewData), std::pair("stringData", kNewText)}) {
    if (!value_in(*object, map).is_object()) continue;
    for (auto& member : make_object(*object, map)) {
      if (member.value().is_string() && is_new(member.key())) member.value() = shown;
    }
  }
}

class Planning {
 public:
  Planning(inquiry::Source& source, Question question, bool exported)
      : source_(source), question_(std::move(question)), exported_(exported) {}

  Result<Answer> run(const Rehearse& rehearse) {
    Status checked = question_.type == Question::Type::kUndo ? resolve_undo() : Status();
    if (checked && own_.refusals.empty() && !exported_)
      checked = question_.type == Question::Type::kOperations ? dry_run() : check_cordon();
    if (!checked) return checked.error();
    if (!own_.refusals.empty()) own_.verdict = Verdict::kRefused;
    bool is_empty = question_.type == Question::Type::kOperations && question_.operations.empty();
    if (!own_.refusals.empty() || is_empty) return own_;
    for (Operation& op : question_.operations) conceal(&op);
    auto answer = rehearse(question_);
    if (!answer) return answer;
    std::ranges::move(own_.consequences, std::back_inserter(answer->consequences));
    std::ranges::stable_sort(answer->consequences, {}, &Consequence::level);
    std::ranges::move(own_.not_rehearsed, std::back_inserter(answer->not_rehearsed));
    return answer;
  }

 private:
  Status refuse(ObjectName object, const Error& error) {
    if (!is_refusal(error)) return error;
    own_.refusals.push_back({std::move(object), error.message});
    return {};
  }

  Status resolve_undo() {
    auto undo = undo::plan_undo(source_, question_.revision);
    if (!undo) return undo.error();
    if (!undo->conflicts && !exported_) {
      Status tried = undo::dry_run_undo(source_, &*undo);
      if (!tried && !undo->conflicts) return refuse({}, tried.error());
    }
    question_.type = Question::Type::kOperations;
    for (const undo::UndoStep& step : undo->steps) {
      if (!step.conflicts.empty()) {
        own_.refusals.push_back(
            {name_of_key(step.key),
             fmt::format("these fields were changed since: {}", fmt::join(step.conflicts, ", "))});
      }
      if (step.action != undo::UndoStep::Action::kNothing)
        question_.operations.push_back(operation_of_step(step));
      if (step.lost) note_lost(step);
    }
    if (question_.operations.empty()) {
      for (const Consequence& lost : std::exchange(own_.consequences, {}))
        own_.refusals.push_back({{}, lost.text});
    }
    return check_limits(question_.operations.size(), 0);
  }

  void note_lost(const undo::UndoStep& step) {
    Consequence& lost = own_.consequences.emplace_back();
    lost.type = "UndoIncomplete";
    lost.level = Consequence::Level::kWarning;
    lost.object = name_of_key(step.key);
    lost.text = fmt::format("The undo would be incomplete for {}: {}.",
                            inquiry::display_name(*step.key.kind, step.key.name), step.note);
  }

  // A drain starts with a cordon. Without that right, no process is started.
  Status check_cordon() {
    ObjectKey key{&schema::builtin_kind("", "nodes"), "", question_.node};
    if (key.name.empty()) {
      wire::RequestT list = kit::request_for(wire::Verb::List, key);
      list.operations[0]->limit = 1;
      auto page = source_.call(std::move(list));
      if (!page) return refuse({}, page.error());
      const auto* items = page->outcome().items();
      if (items == nullptr || items->size() == 0) return {};
      auto node = inquiry::object_in(*page, *key.kind, items->Get(0)->bytes());
      if (!node) return node.error();
      key.name = node->name();
    }
    wire::RequestT cordon = kit::merge_patch_request(key, R"({"spec":{"unschedulable":true}})", {});
    cordon.dry_run = true;
    auto answer = source_.call(std::move(cordon));
    return answer ? Status() : refuse(name_of_key(key), answer.error());
  }

  // The store reports only its first refusal, so the others need a dry run without that operation.
  Status dry_run() {
    constexpr size_t kMaxRefusals = 10;
    std::vector<Operation>& all = question_.operations;
    while (!all.empty() && own_.refusals.size() < kMaxRefusals) {
      std::optional<size_t> refused;
      Status sent = send_all(&refused);
      if (sent || !refused) return sent;
      if (sent.error().code == Code::kBadRequest && leave_out_conversions(all[*refused])) continue;
      if (sent.error().code == Code::kAlreadyExists && follows_deletion(*refused) &&
          lingering_.insert(place_of(all[*refused])).second)
        continue;
      if (Status s = refuse(name_of(all[*refused]), sent.error()); !s) return s;
      all.erase(all.begin() + static_cast<ptrdiff_t>(*refused));
    }
    return {};
  }

  static std::string place_of(const Operation& op) {
    return fmt::format("{}/{}/{}/{}", op.api_version, op.kind, op.ns, op.name);
  }

  // Whether an earlier stage deletes the operation's object.
  bool follows_deletion(size_t index) const {
    const Operation& op = question_.operations[index];
    return std::ranges::any_of(question_.operations, [&](const Operation& other) {
      return other.verb == Operation::Verb::kDelete && other.stage < op.stage &&
             place_of(other) == place_of(op);
    });
  }

  Status send_all(std::optional<size_t>* refused) {
    size_t wrong = 0;
    auto request = request_of(question_.operations, source_.kinds(), &wrong);
    if (!request) {
      *refused = wrong;
      return request.error();
    }
    // A stage can need what an earlier one has created or deleted, so all share the dry run.
    auto given = std::exchange(request->operations, {});
    std::vector<size_t> order(given.size());
    std::iota(order.begin(), order.end(), 0);
    std::erase_if(order, [&](size_t i) {
      return lingering_.contains(place_of(question_.operations[i])) && follows_deletion(i);
    });
    std::ranges::stable_sort(order, {}, [&](size_t i) {
      return std::pair(question_.operations[i].stage, inquiry::rank_in_transaction(*given[i]));
    });
    for (size_t i : order) request->operations.push_back(std::move(given[i]));
    request->dry_run = true;
    auto sent = inquiry::send_in_order(source_, *std::move(request), refused);
    if (*refused) *refused = order[**refused];
    if (!sent) return sent.error();
    for (size_t i = 0; i < order.size(); ++i) {
      Operation& op = question_.operations[order[i]];
      note_warnings(op, sent->outcome(i));
      if (Status s = admit(*sent, sent->outcome(i), op); !s) return s;
    }
    return {};
  }

  void note_warnings(const Operation& op, const wire::Outcome& outcome) {
    for (const auto* warning : Elements(outcome.warnings())) {
      std::string text = printable(fmt::format("The API warns about {}/{}: {}.", to_lower(op.kind),
                                               op.name, trimmed(text_of(warning), ". ")));
      if (std::ranges::count(own_.consequences, text, &Consequence::text) > 0) continue;
      own_.consequences.push_back({.type = "ApiWarning",
                                   .level = Consequence::Level::kWarning,
                                   .object = name_of(op),
                                   .text = std::move(text)});
    }
  }

  Status admit(const kit::Answer& sent, const wire::Outcome& outcome, Operation& op) {
    if (op.verb == Operation::Verb::kDelete || !op.subresource.empty() || !outcome.object())
      return {};
    auto kind = kind_of(op, question_.operations, source_.kinds());
    if (!kind) return kind.error();
    const schema::KindInfo& stored = kind->custom ? *kind : source_.kinds().storage_version(*kind);
    auto object = inquiry::object_in(sent, stored, outcome.object());
    if (!object) return object.error();
    op.admitted = codec::to_value(stored, object->bytes());
    op.admitted.as_object()["apiVersion"] = object->api_version();
    op.admitted.as_object()["kind"] = stored.kind;
    return {};
  }

  // Only a reader of a Secret may learn whether a value stays the same.
  void conceal(Operation* op) {
    const schema::KindInfo* kind = source_.kinds().by_api_version(op->api_version, op->kind);
    if (kind == nullptr || !kind->confidential || op->verb == Operation::Verb::kDelete) return;
    const boost::json::value after = op->admitted;
    boost::json::value before;
    if (op->verb != Operation::Verb::kCreate && kind->builtin_resource() == "secrets") {
      auto object = inquiry::read_object(source_, {kind, op->ns, op->name});
      if (object && !after.is_null()) {
        before = codec::to_value(*kind, object->bytes());
      } else if (object || object.error().code != Code::kNotFound) {
        leave_out("SecretValues", "new values, which can't be compared with the old ones, of", *op);
      }
    }
    auto is_new = [&](std::string_view key) {
      return !before.is_null() &&
             value_in(value_in(before, "data"), key) != value_in(value_in(after, "data"), key);
    };
    for (boost::json::value* value : {&op->body, &op->admitted}) {
      if (value->is_object()) conceal_object(&value->get_object(), is_new);
    }
    if (op->body.is_array()) conceal_json_patch(&op->body.get_array(), op->admitted);
    if (op->body.is_object() && !after.is_null())
      keep_annotations_of(op->admitted, &op->body.get_object());
  }

  // Names the object in the line of that type.
  void leave_out(std::string_view type, std::string_view words, const Operation& op) {
    auto line = std::ranges::find(own_.not_rehearsed, type, &NotRehearsed::type);
    if (line == own_.not_rehearsed.end())
      line = own_.not_rehearsed.insert(line, {std::string(type), {}, ""});
    line->names.push_back(fmt::format("{}/{}", to_lower(op.kind), op.name));
    line->text = fmt::format("{} {}.", words, fmt::join(line->names, ", "));
  }

  // Only the Kubernetes API lets a webhook convert what it writes. Returns whether the operation
  // needs that, and then removes those with its kind and version.
  bool leave_out_conversions(const Operation& refused) {
    const schema::KindInfo* kind =
        source_.kinds().by_api_version(refused.api_version, refused.kind);
    if (kind == nullptr || !kind->custom || !kind->custom->conversion || kind->stored) return false;
    std::erase_if(question_.operations, [&](const Operation& op) {
      if (op.api_version != kind->api_version() || op.kind != kind->kind) return false;
      leave_out("Conversions",
                "objects that a webhook must convert, which kubectl and Helm can write:", op);
      return true;
    });
    return true;
  }

  inquiry::Source& source_;
  Question question_;
  bool exported_;
  // Objects whose deletion takes time, which a dry run doesn't have. Only the fork recreates them.
  std::set<std::string> lingering_;
  Answer own_;  // what only the real cluster shows
};

}  // namespace

Result<Answer> make_plan(inquiry::Source& source, Question question, bool exported,
                         const Rehearse& rehearse) {
  return Planning(source, std::move(question), exported).run(rehearse);
}

}  // namespace kubus::plan
