#include "services/store/admission/review_chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/actors.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/store/admission/catalog.h"
#include "services/store/admission/review_request.h"
#include "services/store/intake/incoming.h"
#include "services/store/operation/input.h"
#include "services/store/operation/kind_form.h"
#include "services/store/operation/open_kinds.h"

namespace kubus::store {
namespace {

using StepPtr = std::shared_ptr<ReviewStep>;

constexpr std::chrono::seconds kConversionTimeout{30};

// Whether the patch has nothing but Kubus' own annotations, by which the node's streams, volumes
// and network are found. The streams' key is new at each start. Taints are for reviewers to decide.
bool annotates_node(const Scope& s, const Target& target) {
  if (target.kind.builtin_resource() != "nodes" || !target.subresource.empty() ||
      s.op.verb() != wire::Verb::Patch || s.op.patch_type() != wire::PatchType::Merge)
    return false;
  auto patch = patch_in(s, nullptr);
  if (!patch) return false;
  const json::object& notes = object_in(object_in(*patch, "metadata"), "annotations");
  auto is_own = [](const auto& note) {
    std::string_view key = note.key();
    return key.starts_with("kubus.io/") && key != nodes::kRequestedTaints &&
           key != nodes::kAddedTaints;
  };
  json::object only;
  make_object(only, "metadata")["annotations"] = notes;
  return std::ranges::all_of(notes, is_own) && *patch == json::value(std::move(only));
}

// What keeps the control plane running must not depend on a webhook: its elections and heartbeats,
// Kubus' own kinds, and the streams by which webhooks are reached.
bool is_exempt(const Scope& s, const Target& target) {
  // Policies do apply to webhook configurations; webhooks and subscribers don't match them.
  if (configures_admission(target.kind))
    return !target.kind.builtin_resource().ends_with("webhookconfigurations");
  // Whoever had a stolen certificate could have left a reviewer that refuses its revocation.
  if (target.kind.builtin_resource() == "revocations") return true;
  // An administrator must always be able to correct a setting.
  if (target.kind.builtin_resource() == "clustersettings") return true;
  const bus::ActorInfo* actor = bus::find_actor(s.caller.actor);
  if (s.caller.identity != nullptr || actor == nullptr || actor->role == bus::Role::kAdmin)
    return false;
  bool keeps_nodes = actor->role == bus::Role::kKubelet || actor->role == bus::Role::kStore ||
                     actor->name == "network";
  if (keeps_nodes && annotates_node(s, target)) return true;
  return target.kind.builtin_resource() == "leases" || target.operation == "CONNECT" ||
         (target.kind.group == "kubus.io" && !target.kind.custom);
}

// Converts an object whose versions differ by built-in rules, or only by name.
Status convert_here(json::value* object, const schema::KindInfo& from, const schema::KindInfo& to) {
  json::object* members = object->if_object();
  if (members == nullptr) return {};
  if (!to.custom) {
    members->erase("apiVersion");
    members->erase("kind");
    versions::convert(members, from, to);
    auto bytes = codec::from_value(to, *object, nullptr);
    if (!bytes) return bytes.error();
    *object = codec::to_value(to, *bytes);
  }
  object->get_object()["apiVersion"] = to.api_version();
  object->get_object()["kind"] = to.kind;
  return {};
}

class ReviewChain {
 public:
  ReviewChain(Scope& s, const Reviewed& what, PhaseProgress& progress)
      : s_(s), what_(what), p_(progress), reviews_(*s.admission) {
    static const schema::KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
    if (progress.done || what.target.ns.empty()) return;
    auto found = s.env.lookups.get(s.view(), {&kNamespaces, "", std::string(what.target.ns)});
    if (found) namespace_ = *std::move(found);
  }

  // Each returns false if an answer is missing.
  bool mutate() {
    while (!p_.done) {
      if (p_.next == p_.reviewers.size()) {
        end_round();
        continue;
      }
      bool due = !p_.reinvoking || p_.asked[p_.next] == PhaseProgress::Asked::kOutdated;
      if (p_.steps.empty() && due) add_step(p_.reviewers[p_.next]);
      if (!p_.steps.empty()) {
        if (!advance(p_.steps.back())) return false;
        take_mutation(*p_.steps.back());
        p_.steps.clear();
      }
      ++p_.next;
    }
    return true;
  }

  bool validate() {
    if (p_.done) return true;
    for (; p_.next < p_.reviewers.size(); ++p_.next) add_step(p_.reviewers[p_.next]);
    bool complete = true;
    for (const StepPtr& step : p_.steps) {
      complete &= advance(step);
      // A policy that refuses at once spares the webhooks their calls.
      if (complete && step->decision.denial) break;
    }
    if (!complete) return false;
    for (const StepPtr& step : p_.steps) take_verdict(*step);
    p_.steps.clear();
    p_.done = true;
    return true;
  }

 private:
  // Whether the values are objects of the resource, and not a Scale or the like.
  bool has_own_body() const { return what_.body != nullptr && *what_.body == what_.version; }

  void add_step(const std::shared_ptr<const Reviewer>& reviewer) {
    const schema::KindInfo* kind =
        reviewer->match(what_.target, registry_of(s_, what_.target.kind));
    if (kind == nullptr || !reviewer->selects({what_.target, p_.object, p_.old_object, namespace_}))
      return;
    auto review = std::make_shared<Review>(
        Review{kind, has_own_body() ? kind : what_.body, {}, p_.object, p_.old_object, namespace_});
    const schema::KindInfo* sent = has_own_body() ? &what_.target.kind : what_.body;
    review->request = admission_request(s_, what_.target, sent, *review);
    p_.steps.push_back(std::make_shared<ReviewStep>(ReviewStep{reviewer, std::move(review)}));
  }

  // Returns true once the step has its decision.
  bool advance(const StepPtr& step) {
    using Next = ReviewStep::Next;
    while (!step->open && step->next != Next::kNothing && !step->decision.denial) {
      Review& review = *step->review;
      if (step->next == Next::kConvert) {
        step->next = Next::kReview;
        convert(step, {&review.object, &review.old_object}, what_.version, *review.kind);
      } else if (step->next == Next::kReview) {
        step->next = Next::kConvertBack;
        step->reviewer->review(s_, step->review, [step, close = reviews_.await(step)](Decision d) {
          step->decision = std::move(d);
          close();
        });
      } else {
        step->next = Next::kNothing;
        convert(step, {&step->decision.object}, *review.kind, what_.version);
      }
    }
    return !step->open;
  }

  // `objects` lie in the step.
  void convert(const StepPtr& step, std::vector<json::value*> objects, const schema::KindInfo& from,
               const schema::KindInfo& to) {
    if (!has_own_body()) return;
    std::erase_if(objects, [&](const json::value* object) {
      return !object->is_object() || text_in(object, "apiVersion") == to.api_version();
    });
    if (objects.empty()) return;
    if (to.custom && to.custom->conversion) return convert_by_webhook(step, objects, to);
    for (json::value* object : objects) {
      if (Status st = convert_here(object, from, to); !st) fail(*step, st.error());
    }
  }

  void convert_by_webhook(const StepPtr& step, const std::vector<json::value*>& objects,
                          const schema::KindInfo& to) {
    json::array list;
    for (const json::value* object : objects) list.push_back(*object);
    WebhookId id{"customresourcedefinitions", to.qualified_resource(), "conversion"};
    s_.admission->catalog().calls().call(
        {std::move(id), "", json::serialize(list), kConversionTimeout, to.resource,
         to.api_version()},
        [step, objects, close = reviews_.await(step)](const Result<std::string>& body) {
          auto result = body ? codec::parse_json(*body, nullptr) : body.error();
          if (result && result->is_array() && result->get_array().size() == objects.size()) {
            for (size_t i = 0; i < objects.size(); ++i)
              *objects[i] = std::move(result->get_array()[i]);
          } else {
            fail(*step, result ? Error(Code::kInternal, "objects are missing") : result.error());
          }
          close();
        });
  }

  static void fail(ReviewStep& step, const Error& why) {
    step.decision.denial = Error(
        Code::kInternal, fmt::format("Internal error occurred: the object of {} can't be used: {}",
                                     step.reviewer->name(), why.message));
  }

  void take_verdict(const ReviewStep& step) {
    for (const std::string& warning : step.decision.warnings) {
      if (std::ranges::count(p_.warnings, warning) == 0) p_.warnings.push_back(warning);
    }
    if (p_.denial) return;
    p_.denial = step.decision.denial;
    p_.audit_text = step.decision.audit_text;
  }

  void take_mutation(ReviewStep& step) {
    json::value& object = step.decision.object;
    if (!step.decision.denial && !object.is_null()) {
      if (Status st = what_.normalize(&object); !st) fail(step, st.error());
    }
    take_verdict(step);
    p_.done = p_.denial.has_value();
    if (p_.done) return;
    if (!object.is_null() && object != p_.object) {
      p_.mutations.push_back({step.reviewer->name(), paths_to(object)});
      replace_object(std::move(object));
    }
    if (step.reviewer->reinvoked() && !step.decision.skipped)
      p_.asked[p_.next] = PhaseProgress::Asked::kReinvokable;
  }

  std::vector<std::string> paths_to(const json::value& object) const {
    if (what_.body == nullptr) return {};
    return mutated_paths(type_of(s_, *what_.body), p_.object, object);
  }

  void replace_object(json::value object) {
    if (p_.first.is_null()) p_.first = std::move(p_.object);
    p_.object = std::move(object);
    std::ranges::replace(p_.asked, PhaseProgress::Asked::kReinvokable,
                         PhaseProgress::Asked::kOutdated);
  }

  void end_round() {
    p_.done = p_.reinvoking || p_.mutations.empty();
    p_.reinvoking = true;
    p_.next = 0;
    if (p_.mutations.empty() || !what_.complete) return;
    json::value object = p_.object;
    if (Status st = what_.complete(&object); !st) {
      p_.denial = st.error();
      p_.done = true;
    } else if (object != p_.object) {
      replace_object(std::move(object));
    }
  }

  Scope& s_;
  const Reviewed& what_;
  PhaseProgress& p_;
  Reviews& reviews_;
  Object namespace_;
};

}  // namespace

bool phase_matches(const Scope& s, Phase phase, const Target& target) {
  auto matches = [&](const auto& r) {
    return r->match(target, registry_of(s, target.kind)) != nullptr;
  };
  return std::ranges::any_of(s.admission->catalog().reviewers(phase), matches) &&
         !is_exempt(s, target);
}

Step run_phase(Scope& s, Phase phase, const Reviewed& what, const PhaseProgress** mutated) {
  if (!phase_matches(s, phase, what.target)) return {};
  auto basis = basis_of(s, what.target, what.before, what.content ? what.content() : "");
  auto found = s.admission->progress(phase, std::string(what.target.name), std::move(basis));
  if (!found) return found.error();
  PhaseProgress& p = **found;
  if (!p.begun) {
    if (Status st = what.values(&p.object, &p.old_object); !st) return st.error();
    p.begun = true;
    p.reviewers = s.admission->catalog().reviewers(phase);
    p.asked.resize(p.reviewers.size());
  }
  ReviewChain chain(s, what, p);
  if (!(phase == Phase::kMutate ? chain.mutate() : chain.validate())) return Wait::kReview;
  s.out->warnings.insert(s.out->warnings.end(), p.warnings.begin(), p.warnings.end());
  s.out->audit_text = p.audit_text;
  if (p.denial) return *p.denial;
  if (mutated != nullptr && !p.mutations.empty()) *mutated = &p;
  return {};
}

// The revision of a change by the request itself differs from run to run.
PhaseProgress::Basis basis_of(const Scope& s, const Target& target, Revision before,
                              std::string content) {
  Revision start = s.admission->start();
  if (before <= start) return {before.value(), 0, std::move(content)};
  auto then = s.view().find_at(*s.kind, target.ns, target.name, start);
  return {then ? then->revision.value() : 0, before.value() - start.value(), std::move(content)};
}

std::vector<std::string> mutated_paths(const schema::TypeInfo& type, const json::value& before,
                                       const json::value& after) {
  constexpr size_t kMaxPaths = 64;
  auto [changed, removed] = patch::difference(type, before, after);
  return changed.united(removed).paths(kMaxPaths);
}

}  // namespace kubus::store
