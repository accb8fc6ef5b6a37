#include "cli/history/export.h"
#include "cli/command/remote.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/history/redaction.h"
#include "cli/history/text_replay.h"
#include "cli/portable/portable.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/history/inquiry/exported_output.h"
#include "services/history/inquiry/spans.h"
#include "services/history/recording/recorder.h"

namespace kubus::cli::verb_export {
namespace {

void declare(Options* options) {
  options->text("from", "POINT",
                "Start: a revision, time or age; includes the objects that existed then (default: "
                "the entire history)");
  options->text("to", "POINT", "End (default: now)");
  options->flag("with-secrets", "Include the content of Secrets");
  options->flag("with-output",
                "Include the last output of failed containers, which `why` needs; values of "
                "Secrets in it are masked");
  options->flag("with-logs",
                "Include that output, and the logs, requests, calls and usage since --from");
  options->flag("redact",
                "Mask ConfigMap data, the environment of containers and hashes of passwords, and "
                "leave out logs");
  options->list("mask", "KIND[/NAME]:PATH", "Mask a field, as in configmap/db:data.password");
  options->text("manifests", "DIR",
                "Write the current objects to an empty or new directory, as manifests for "
                "Kubernetes");
  options->text("namespace,n", "NAME",
                "Only this namespace, as far as you may read it (default: all; with --manifests, "
                "that of the kubeconfig's context)");
  options->flag("all-namespaces,A", "With --manifests: all namespaces, whatever the context names");
}

// Replaces the kind in KIND[/NAME]:PATH by the full name of its resource.
Result<std::string> path_of(const std::string& text, const schema::Registry& kinds) {
  size_t end = text.find_first_of(":/");
  const auto* kind = kinds.by_user_word(text.substr(0, end));
  if (kind == nullptr || text.find(':') == std::string::npos) {
    return Error(
        Code::kBadRequest,
        "--mask takes KIND[/NAME]:PATH, as in configmap/db:data.password, not \"" + text + "\"");
  }
  std::string resource = kind->resource;
  if (!kind->group.empty()) resource += "." + kind->group;
  return resource + text.substr(end);
}

Result<std::vector<std::string>> paths_of(const Invocation& call, const schema::Registry& kinds) {
  std::vector<std::string> out;
  if (call.options.flag("redact")) out = redacted_paths(kinds);
  for (const std::string& text : call.options.list("mask")) {
    auto path = path_of(text, kinds);
    if (!path) return path.error();
    out.push_back(*std::move(path));
  }
  return out;
}

void note_missing_output(Session& session, const std::string& ns, Revision at) {
  auto outputs = read_objects(session, {&pods::last_output_kind(), ns, {}}, "", "", at);
  if (!outputs || outputs->empty()) return;
  PrintedNotes().lines.emplace_back(
      "containers have failed, and `kubus why --file` may need their last output; --with-output "
      "includes it");
}

// Returns whether the user gave -n. The namespace of a kubeconfig's context doesn't count.
bool names_namespace(const Invocation& call) {
  return call.options.given("namespace") && !call.adds_namespace;
}

Status run_manifests(const Invocation& call) {
  for (const char* option : {"from", "to", "with-output", "with-logs", "redact", "mask"}) {
    if (call.options.given(option))
      return Error(Code::kBadRequest,
                   std::string("--manifests can't be combined with --") + option);
  }
  if (!call.words.empty() || call.options.text("manifests").empty())
    return Error(Code::kBadRequest, "--manifests takes one directory, and no file");
  bool all = call.options.flag("all-namespaces");
  if (all && names_namespace(call))
    return Error(Code::kBadRequest, "--namespace can't be combined with --all-namespaces");
  auto session = open_session(call);
  if (!session) return session.error();
  return export_manifests(**session, {.directory = call.options.text("manifests"),
                                      .ns = all ? "" : call.options.text("namespace"),
                                      .with_secrets = call.options.flag("with-secrets")});
}

Status check_options(const Invocation& call) {
  const OptionValues& given = call.options;
  if (given.flag("all-namespaces"))
    return Error(Code::kBadRequest, "--all-namespaces needs --manifests");
  if (call.words.size() != 1)
    return Error(Code::kBadRequest, "name one file, as in `kubus export incident.kubus`");
  const bool secrets = given.flag("with-secrets"),
             masks = given.flag("redact") || given.has("mask");
  if (secrets && masks)
    return Error(Code::kBadRequest, "--with-secrets can't be combined with --redact or --mask");
  if (given.flag("with-output") && (secrets || masks))
    return Error(Code::kBadRequest,
                 "--with-output can't be combined with --with-secrets, --redact or --mask");
  if (secrets && (given.flag("with-logs") || names_namespace(call)))
    return Error(Code::kBadRequest,
                 "--with-secrets can't be combined with --with-logs or --namespace");
  if (names_namespace(call) && !validation::check_dns1123_label(given.text("namespace")).empty())
    return Error(Code::kBadRequest, "--namespace needs the name of a namespace");
  if (given.flag("with-logs") && !given.has("from"))
    return Error(Code::kBadRequest, "--with-logs needs a start, as in --from -1h");
  return {};
}

// Logs can repeat what is masked elsewhere, so an export with masks has none.
Status add_logs(const Invocation& call, Session& session, const std::string& ns,
                inquiry::EventSpan range, ExportOptions* options) {
  PrintedNotes notes;
  const auto start = inquiry::parse_point("--from", call.options.text("from"), session.now_ns());
  if (!start) return start.error();
  const auto since = start->revision == 0 ? Result<int64_t>(start->time_ns)
                                          : inquiry::time_of(session, Revision(start->revision));
  if (!since) return since.error();
  inquiry::SecretMasks masks(session, /*required=*/false);
  const bool with_text = options->masked.empty();
  auto recorded =
      recording::record_nodes(session, fetch_for(session),
                              {ns, range, *since, options->time_ns, with_text ? &masks : nullptr});
  if (!recorded) return recorded.error();
  options->attachments = std::move(recorded->attachments);
  for (const std::string& line : recorded->missing)
    notes.lines.push_back("missing from its " + line);
  if (!with_text) {
    notes.lines.emplace_back("an export with masked fields has no logs");
    return {};
  }
  auto bodies = inquiry::exported_outputs(session, ns, range, &masks);
  if (!bodies && bodies.error().code != Code::kForbidden) return bodies.error();
  if (bodies) options->disclosed = *std::move(bodies);
  for (const std::string& name : masks.unmasked())
    notes.lines.push_back("you may not read the Secrets of " + name +
                          ", so its logs aren't masked");
  notes.lines.emplace_back(
      "logs can reveal secrets, even if the values of Secrets are masked; --redact leaves them "
      "out");
  return {};
}

Status export_history(const Invocation& call) {
  if (Status s = check_options(call); !s) return s;
  const std::string ns = names_namespace(call) ? call.options.text("namespace") : "";
  auto session = open_session(call);
  if (!session) return session.error();
  auto range = range_of(**session, call.options.text("from"), call.options.text("to"));
  if (!range) return range.error();
  // Seen from now, what was under way at the end of the range would look stuck.
  inquiry::Notes ignored;
  auto end = inquiry::resolve_point(**session, {"--to", call.options.text("to")}, {}, &ignored);
  if (!end) return end.error();
  (*session)->ask_for_kinds();  // no kind of the range may be missing
  auto paths = paths_of(call, (*session)->kinds());
  if (!paths) return paths.error();
  ExportOptions options{.path = call.words[0],
                        .from = range->from ? range->from.next() : Revision(),
                        .to = range->to,
                        .time_ns = std::min(end->time_ns, (*session)->now_ns()),
                        .with_secrets = call.options.flag("with-secrets"),
                        .masked = *paths};
  if (call.options.flag("with-logs")) {
    if (Status s = add_logs(call, **session, ns, {range->from, range->to}, &options); !s) return s;
  } else if (call.options.flag("with-output")) {
    inquiry::SecretMasks masks(**session, /*required=*/true);
    auto bodies = inquiry::exported_outputs(**session, ns, {range->from, range->to}, &masks);
    if (!bodies) return Error(bodies.error().code, "--with-output: " + bodies.error().message);
    options.disclosed = *std::move(bodies);
  } else if (!options.with_secrets && paths->empty()) {
    note_missing_output(**session, ns, range->to);
  }
  if (!ns.empty()) return export_namespace(**session, ns, std::move(options));
  return export_archive(**session, options);
}

Status run(const Invocation& call) {
  if (call.options.given("manifests")) return run_manifests(call);
  Status out = export_history(call);
  if (!out && out.error().code == Code::kForbidden && !names_namespace(call))
    out.error().message += "; with -n NAMESPACE you can export what you may read there";
  return out;
}

}  // namespace

extern const Verb kVerb{
    .name = "export",
    .group = VerbGroup::kHistory,
    .summary = "Export the history to a file for --file, or the objects as manifests",
    .usage = {"export FILE [options]", "export --manifests DIR [-n NAME] [--with-secrets]"},
    .examples =
        {{"kubus export incident.kubus -n shop --from -2h --with-logs"},
         {"kubus why --file incident.kubus"},
         {"kubus export for-support.kubus --redact --mask deployment/web:metadata.annotations"},
         {"kubus get pods -A --at 1200 --file incident.kubus"},
         {"kubus replay --file incident.kubus --speed 60"},
         {"kubus export --manifests shop -n shop --with-secrets"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_export
