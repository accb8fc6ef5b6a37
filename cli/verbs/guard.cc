#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bus/actors.h"
#include "bus/kit/requests.h"
#include "cli/apply/applying.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/guards/standing.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli::verb_guard {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  options->text("namespace,n", "NAME", "The namespace", "default");
  options->text("for", "TIME", "Watch each release for this time, up to 1h", "2m");
}

std::string application_of(const Invocation& call) {
  return call.words.size() > 1 ? call.words[1] : "";
}

ObjectKey key_of(const Invocation& call) {
  std::string name = application_of(call);
  std::ranges::replace_if(
      name, [](char c) { return c == '.' || c == '_'; }, '-');
  name = to_lower(name);
  return {&guards::standing_kind(), call.options.text("namespace"), name.empty() ? "all" : name};
}

std::string scope_text(const std::string& application, std::string_view ns) {
  if (application.empty()) return fmt::format("each release in {}", ns);
  return fmt::format("each release of {} in {}", printable(application), ns);
}

Status turn_on(const Invocation& call, Session& session) {
  const auto time = parse_duration(call.options.text("for"));
  if (!time || *time < std::chrono::seconds(1) ||
      *time > std::chrono::seconds(guards::kMaxSeconds)) {
    return Error(Code::kBadRequest, fmt::format("--for must be a time from 1s to 1h, not \"{}\"",
                                                printable(call.options.text("for"))));
  }
  const ObjectKey key = key_of(call);
  json::object manifest{{"apiVersion", key.kind->api_version()}, {"kind", key.kind->kind}};
  make_object(manifest, "metadata")["name"] = key.name;
  // Whoever turns it on again becomes its writer, also with the same spec.
  make_object(make_object(manifest, "metadata"), "annotations")[subscriptions::kAdoptAnnotation] =
      session.host().ports().random.uuid();
  json::object& spec = make_object(manifest, "spec");
  spec["watchSeconds"] = std::chrono::ceil<std::chrono::seconds>(*time).count();
  if (call.words.size() > 1) spec["application"] = application_of(call);
  const ApplyStep step{.manifest = {"", key, manifest}, .field_manager = "kubus", .force = true};
  // `kubus undo last` still means the last release.
  wire::RequestT request;
  request.operations.push_back(operation_of(step));
  if (const auto sent = call_without_undo(session, std::move(request)); !sent) return sent.error();
  fmt::print("standingguard/{} watches {} for {}, and reverts it if it fails\n", key.name,
             scope_text(application_of(call), key.ns), duration_text(*time));
  return {};
}

Status turn_off(const Invocation& call, Session& session) {
  const ObjectKey key = key_of(call);
  const auto sent = call_without_undo(session, kit::delete_request(key, std::nullopt, {}));
  if (!sent && sent.error().code == Code::kNotFound) {
    return Error(
        Code::kNotFound,
        fmt::format("no standing guard watches {}; `kubus guard status -n {}` shows those of "
                    "single applications",
                    scope_text(application_of(call), key.ns), key.ns));
  }
  if (!sent) return sent.error();
  fmt::print("standingguard/{} is deleted, and its refusals have ended; running Guards go on\n",
             key.name);
  return {};
}

// Returns the Guards whose reverted values are refused.
Result<std::vector<Object>> refusing_guards(const Invocation& call, Session& session) {
  const std::string& ns = call.options.text("namespace");
  const auto all = session.list_all(guards::kind(), ns, "", "");
  if (!all) return all.error();
  std::vector<Object> out = all->items;
  std::erase_if(out, [&](const Object& guard) {
    if (!guards::has_reverted(guard) || guard.annotation(guards::kAllowedAnnotation)) return true;
    const std::string standing = guard.field("spec.release.standingGuard").value_or("");
    auto read = [&](const ObjectKey& key, Revision at) {
      const auto found = inquiry::read_version(session, key, at);
      return found ? std::optional(*found) : std::nullopt;
    };
    return !session.get({&guards::standing_kind(), ns, standing}) ||
           !guards::is_unrepaired(guards::contents_of(guard, session.kinds(), all->items), read);
  });
  return out;
}

Status allow(const Invocation& call, Session& session) {
  const auto refusing = refusing_guards(call, session);
  if (!refusing) return refusing.error();
  json::object patch;
  make_object(make_object(patch, "metadata"), "annotations")[guards::kAllowedAnnotation] = "true";
  const std::string word = application_of(call), named = word.substr(word.find('/') + 1);
  size_t allowed = 0;
  for (const Object& guard : *refusing) {
    if (!named.empty() && guard.name() != named) continue;
    const auto sent = call_without_undo(
        session, kit::merge_patch_request(guard.key(), json::serialize(patch), {}));
    if (!sent) return sent.error();
    fmt::print(
        "the values that guard/{} has reverted are allowed; if they fail again, they only cause an "
        "alert\n",
        guard.name());
    ++allowed;
  }
  if (allowed > 0) return {};
  return Error(Code::kNotFound,
               fmt::format("{} in {}",
                           named.empty() ? "no values are refused"
                                         : "guard/" + printable(named) + " refuses no values",
                           call.options.text("namespace")));
}

Status show(const Invocation& call, Session& session) {
  const std::string& ns = call.options.text("namespace");
  const auto all = session.list_all(guards::standing_kind(), ns, "", "");
  const auto refusing = all ? refusing_guards(call, session) : all.error();
  if (!refusing) return refusing.error();
  if (all->items.empty())
    fmt::print("{0} has no standing guard; `kubus guard on -n {0}` adds one\n", ns);
  for (const Object& one : all->items) {
    auto field = [&](const char* path) { return printable(one.field(path).value_or("")); };
    const std::chrono::seconds time(parse_integer<int64_t>(field("spec.watchSeconds")).value_or(0));
    const std::string application = field("spec.application");
    fmt::print("standingguard/{} watches {} for {}, with the rights of {}\n", one.name(),
               scope_text(application, ns), duration_text(time),
               bus::shown_name(field("status.writer.name")));
    if (field("status.state") == guards::kBlocked)
      fmt::print(
          "  It is blocked: {}\n  `kubus guard on{} -n {} --for {}s` gives it your rights.\n",
          field("status.message"), application.empty() ? "" : " " + application, ns, time.count());
  }
  for (const Object& guard : *refusing) {
    fmt::print("guard/{} refuses its values: {}\n", guard.name(),
               printable(guard.field("status.message").value_or("")));
  }
  return {};
}

Status run(const Invocation& call) {
  using Runner = std::pair<std::string_view, Status (*)(const Invocation&, Session&)>;
  constexpr std::array<Runner, 4> kSubcommands{
      {{"on", turn_on}, {"off", turn_off}, {"allow", allow}, {"status", show}}};
  const auto* found =
      std::ranges::find(kSubcommands, call.words.empty() ? "" : call.words[0], &Runner::first);
  if (found == kSubcommands.end() || call.words.size() > (found->first == "status" ? 1 : 2))
    return Error(Code::kBadRequest,
                 "usage: kubus guard on|off [APPLICATION], allow [GUARD] or status");
  auto session = open_session(call);
  if (!session) return session.error();
  const auto listed =
      (*session)->list_all(guards::standing_kind(), call.options.text("namespace"), "", "");
  if (!listed && listed.error().code == Code::kNotFound)
    return Error(Code::kUnavailable, "the cluster runs an earlier release; run `kubus upgrade`");
  return found->second(call, **session);
}

}  // namespace

extern const Verb kVerb{
    .name = "guard",
    .group = VerbGroup::kObjects,
    .summary = "Watch each release in a namespace, and revert it if it fails",
    .usage = {"guard on [APPLICATION] [options]", "guard off [APPLICATION] [options]",
              "guard allow [GUARD] [options]", "guard status [options]"},
    .details =
        "A standing guard covers releases by kubectl, Helm, Flux, Argo CD and Kubus, with your "
        "present rights. It reverts only workloads, their configuration and their routes. After a "
        "revert, the same values are refused until they change, or until you `allow` them. An "
        "application has the name that `kubus releases` shows.",
    .examples = {{"kubus guard on -n shop"},
                 {"kubus guard on web -n shop --for 5m", "only the application web"},
                 {"kubus guard allow -n shop", "let the reverted values through"}},
    .declare = declare,
    .run = run,
    .subcommands = {{"on", "Guard each release of a namespace, or of one application", "for"},
                    {"off", "Stop guarding releases"},
                    {"allow", "Let the values of a reverted release through"},
                    {"status", "List the standing guards of a namespace"}},
    .shared_options = "namespace",
};

}  // namespace kubus::cli::verb_guard
