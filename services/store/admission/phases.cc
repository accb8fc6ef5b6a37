#include "services/store/admission/phases.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/admission/review_chain.h"
#include "services/store/operation/input.h"
#include "services/store/operation/kind_context.h"
#include "services/store/operation/kind_form.h"
#include "services/store/operation/open_kinds.h"

namespace kubus::store {
namespace {

using schema::KindInfo;

bool has_phases(const Scope& s) {
  return s.admission != nullptr && s.admission->catalog().has_reviewers() && s.kind != nullptr;
}

Target review_target(const Scope& s, std::string_view operation, std::string_view name) {
  std::string_view version = text_of(s.op.api_version());
  const KindInfo* asked =
      version.empty() ? nullptr : registry_of(s, *s.kind).by_api_version(version, s.kind->kind);
  const KindInfo& kind = asked != nullptr && *asked == *s.kind ? *asked : *s.kind;
  return {kind, s.ns, s.subresource, operation, name};
}

json::value typed_value(const KindInfo& kind, ByteView bytes) {
  json::value out = codec::to_value(kind, bytes);
  out.get_object()["apiVersion"] = kind.api_version();
  out.get_object()["kind"] = kind.kind;
  return out;
}

// Returns a value of the working form as clients see it.
Status to_typed(const KindInfo& kind, const json::value& value, json::value* out) {
  auto bytes = codec::from_value(kind, value, nullptr);
  if (!bytes) return bytes.error();
  *out = typed_value(kind, *bytes);
  return {};
}

// Replaces an object with its scale, if the request is for that.
Status show_scale(const Scope& s, json::value* object) {
  if (s.subresource != "scale") return {};
  auto scale = kinds::scale_of(*s.kind, object->get_object());
  if (!scale) return scale.error();
  return to_typed(s.kind->body_of("scale"), json::value(*std::move(scale)), object);
}

// A write of the status keeps only metadata and status of a value. This takes the rest from
// another.
json::value with_rest(const json::value& part, const json::value& whole) {
  json::value out(whole, json::storage_ptr());
  for (const char* key : {"metadata", "status"})
    kinds::carry(part.get_object(), out.get_object(), key);
  return out;
}

Status old_value(const Scope& s, Phase phase, const Draft& draft, json::value* out) {
  if (!draft.before) return {};
  if (!draft.kind->custom) {
    *out = typed_value(*draft.kind, draft.before.bytes.view());
  } else {
    // The draft has it in the version of the request, with defaults.
    bool lacks_rest = phase == Phase::kValidate && s.writes_status();
    json::value whole = lacks_rest ? with_rest(draft.old, draft.now) : draft.old;
    if (Status st = to_typed(*draft.kind, whole, out); !st) return st;
  }
  return show_scale(s, out);
}

Reviewed reviewed_draft(const Scope& s, const Draft& draft, std::string_view name) {
  const KindInfo& version = *draft.kind;
  return {review_target(s, draft.before ? "UPDATE" : "CREATE", name), version,
          s.subresource == "scale" ? &version.body_of("scale") : &version, draft.before.revision};
}

// Whether other objects decide a part of the content: LimitRanges, ServiceAccounts, classes or a
// definition. Other kinds aren't compared, because some get new times or addresses in each run.
bool depends_on_others(const KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  return kind.custom || resource == "pods" || resource == "persistentvolumeclaims" ||
         resource == "ingresses";
}

// Returns an object as text, without the parts that have the time of the run.
std::string timeless_text(const json::value& object) {
  std::string out;
  for (const char* key : {"labels", "annotations"})
    out += json::serialize(object_in(object_in(object, "metadata"), key));
  for (const auto& member : object.get_object()) {
    if (member.key() != "metadata" && member.key() != "status")
      out.append(json::serialize(member.key())).append(json::serialize(member.value()));
  }
  return out;
}

// Records what the mutations changed.
void note_mutations(const Scope& s, const PhaseProgress& progress, Draft* draft) {
  draft->mutations = progress.mutations;
  if (s.subresource == "scale") return;
  const schema::TypeInfo& type = type_of(s, *draft->kind);
  patch::FieldSet written = patch::difference(type, progress.old_object, progress.first).changed;
  draft->mutated.changed =
      patch::difference(type, progress.first, progress.object).changed.without(written);
}

// Runs both phases for an operation whose values no stage changes between them.
Step run_both(Scope& s, Reviewed what, json::value* mutated) {
  const PhaseProgress* first = nullptr;
  if (Step step = run_phase(s, Phase::kMutate, what, &first); !step) return step;
  if (first != nullptr) {
    *mutated = first->object;
    what.values = [&](json::value* object, json::value*) {
      *object = first->object;
      return Status();
    };
  }
  return run_phase(s, Phase::kValidate, what);
}

json::object connect_options(const Scope& s, const wire::ConnectT& c) {
  std::string_view kind = s.subresource == "exec"                    ? "PodExecOptions"
                          : s.subresource == "attach"                ? "PodAttachOptions"
                          : s.subresource == "portforward"           ? "PodPortForwardOptions"
                          : s.kind->builtin_resource() == "pods"     ? "PodProxyOptions"
                          : s.kind->builtin_resource() == "services" ? "ServiceProxyOptions"
                                                                     : "NodeProxyOptions";
  json::object out{{"kind", kind}, {"apiVersion", "v1"}};
  if (s.subresource == "portforward" && c.port != 0)
    out["ports"].emplace_array().emplace_back(c.port);
  if (s.subresource != "exec" && s.subresource != "attach") return out;
  for (auto [key, set] : {std::pair("stdin", c.in), std::pair("stdout", c.out),
                          std::pair("stderr", c.err), std::pair("tty", c.tty)}) {
    if (set) out[key] = true;
  }
  if (!c.container.empty()) out["container"] = c.container;
  if (s.subresource == "exec") out["command"] = json::array(c.command.begin(), c.command.end());
  return out;
}

}  // namespace

Step mutate_object(Scope& s, Draft* draft) {
  if (!has_phases(s)) return {};
  std::string name(draft->before ? draft->name
                                 : text_in(object_in(draft->now, "metadata"), "name"));
  Reviewed what = reviewed_draft(s, *draft, name);
  const KindInfo& body = s.subresource == "scale" ? *what.body : *draft->kind;
  auto prepare = [&](json::value* object, bool mutate) -> Status {
    auto value = canonical(s, body, *object, nullptr);
    if (!value) return value.error();
    if (s.subresource != "scale") {
      KindContext context(s, body, draft->ns, draft->name, KindContext::kFreshNumbers);
      const json::object* before = draft->before ? &draft->old.get_object() : nullptr;
      Status st = kinds::prepare_review(context, before, value->get_object(),
                                        mutate && s.subresource.empty());
      if (!st) return st;
    }
    return to_typed(body, *value, object);
  };
  what.normalize = [&](json::value* object) { return prepare(object, false); };
  what.complete = [&](json::value* object) { return prepare(object, true); };
  what.values = [&](json::value* object, json::value* old) -> Status {
    *object = s.writes_status() ? with_rest(draft->now, draft->old) : draft->now;
    if (Status st = prepare(object, true); !st) return st;
    return old_value(s, Phase::kMutate, *draft, old);
  };
  const PhaseProgress* done = nullptr;
  if (Step step = run_phase(s, Phase::kMutate, what, &done); !step || !done) return step;
  auto now = canonical(s, body, done->object, nullptr);
  if (!now) return now.error();
  draft->now = *std::move(now);
  if (s.op.verb() == wire::Verb::Apply)
    make_object(draft->now.get_object(), "metadata")["name"] = s.name;
  note_mutations(s, *done, draft);
  return {};
}

Step validate_object(Scope& s, Draft* draft) {
  // Subscribers without a phase may still change the object.
  if (!has_phases(s) || s.admission->has_questions()) return {};
  Reviewed what = reviewed_draft(s, *draft, draft->name);
  what.values = [&](json::value* object, json::value* old) -> Status {
    if (Status st = to_typed(*draft->kind, draft->now, object); !st) return st;
    json::object& meta = make_object(object->get_object(), "metadata");
    meta.erase("resourceVersion");
    if (draft->before) meta["resourceVersion"] = std::to_string(draft->before.revision.value());
    if (Status st = show_scale(s, object); !st) return st;
    return old_value(s, Phase::kValidate, *draft, old);
  };
  if (depends_on_others(*draft->kind)) what.content = [&] { return timeless_text(draft->now); };
  return run_phase(s, Phase::kValidate, what);
}

Step review_removal(Scope& s, const Draft& draft) {
  if (!has_phases(s)) return {};
  const KindInfo& version = *draft.kind;
  Reviewed what{review_target(s, "DELETE", draft.name), version, &version, draft.before.revision};
  what.values = [&](json::value*, json::value* old) {
    *old = typed_value(version, draft.before.bytes.view());
    // A conversion webhook needs the version in which the object was written.
    if (version.custom && version.custom->conversion)
      old->get_object()["apiVersion"] = draft.before.object(version).api_version();
    return Status();
  };
  what.normalize = [](json::value*) {
    return Status(Error(Code::kInternal, "this operation has no object to modify"));
  };
  json::value none;
  return run_both(s, std::move(what), &none);
}

Step review_body(Scope& s, json::value* body) {
  if (!has_phases(s)) return {};
  const KindInfo& kind = s.kind->body_of(s.subresource);
  Reviewed what{review_target(s, "CREATE", s.name), *s.kind, &kind};
  what.normalize = [&](json::value* object) { return to_typed(kind, *object, object); };
  what.values = [&](json::value* object, json::value*) -> Status {
    if (Status st = to_typed(kind, *body, object); !st) return st;
    json::object& meta = make_object(object->get_object(), "metadata");
    meta["name"] = s.name;
    meta["namespace"] = s.ns;
    return {};
  };
  return run_both(s, std::move(what), body);
}

Step review_connect(Scope& s, wire::ConnectT* options) {
  if (!has_phases(s) || s.subresource == "log") return {};
  Reviewed what{review_target(s, "CONNECT", s.name), *s.kind, nullptr};
  what.normalize = [](json::value*) { return Status(); };
  what.values = [&](json::value* object, json::value*) {
    *object = connect_options(s, *options);
    return Status();
  };
  json::value mutated;
  if (Step st = run_both(s, std::move(what), &mutated); !st || mutated.is_null()) return st;
  options->container = text_in(mutated, "container");
  if (s.subresource != "exec") return {};
  options->command.clear();
  for (const json::value& word : array_in(mutated, "command"))
    options->command.emplace_back(kinds::text_of(word));
  return {};
}

bool is_reviewed(const Scope& s, std::string_view operation) {
  if (!has_phases(s)) return false;
  Target target = review_target(s, operation, s.name);
  return phase_matches(s, Phase::kMutate, target) || phase_matches(s, Phase::kValidate, target);
}

bool is_provisional(const Scope& s) {
  return s.admission != nullptr && (s.admission->waits() || s.admission->has_questions());
}

}  // namespace kubus::store
