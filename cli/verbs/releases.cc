#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/machine/session/waiting.h"
#include "bus/actors.h"
#include "bus/kit/requests.h"
#include "cli/history/named_release.h"
#include "cli/objects/command_group.h"
#include "cli/objects/printer.h"
#include "cli/output/pretty_json.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/releases/releases.h"
#include "services/history/explanation/explanation.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/releasing/state.h"

namespace kubus::cli::verb_releases {
namespace {

using releases::Part;
using releases::Release;
using Row = std::vector<std::string>;

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Only this namespace (default: the context's, or all)");
  options->flag("all-namespaces,A", "All namespaces, also if the context has one");
  options->text("application", "NAME", "Only this Compose project, Helm release or workload");
  options->text("since", "POINT", "Only releases after this revision, time or age");
  options->text("until", "POINT", "Only releases up to this point");
  options->text("limit", "N", "Show up to this many releases", "20");
  options->text("output,o", "FORMAT", "table or json", "table");
}

// Returns the release's first application or, without one, its first object.
std::string subject_of(const Release& release, const std::string& ns) {
  Row names;
  for (const releases::Application& one : release.applications)
    names.push_back(one.ns == ns ? one.name : fmt::format("{} -n {}", one.name, one.ns));
  if (names.empty()) {
    for (const Part& part : release.parts) names.push_back(inquiry::own_name(part.key, ns));
  }
  if (names.size() == 1) return names.front();
  return fmt::format("{} and {} more", names.front(), names.size() - 1);
}

void print_table(std::span<const Release> all, const std::string& ns, int64_t now_ns) {
  std::vector<Row> rows{{"RELEASE", "TIME", "APPLICATION", "COMMIT", "BY", "TOOL", "OUTCOME"}};
  for (const Release& release : all) {
    const kit::EventView& first = release.command.changes.front();
    rows.push_back(
        {std::to_string(first->revision()), inquiry::short_time(first->time(), now_ns),
         subject_of(release, ns), release.commit.hash.empty() ? "-" : release.commit.short_text(),
         bus::shown_name(inquiry::author_name(first)), std::string(name_of(release.command.tool)),
         string_in(to_json(release), "outcomeText")});
  }
  fmt::print("{}", align(rows));
}

inquiry::Provenance provenance_in(const Release& release, const Part& part) {
  inquiry::Provenance out{.by_compose =
                              part.by_compose || release.command.tool == releases::Tool::kCompose};
  if (release.commit.hash.empty()) return out;
  for (const std::string& image : part.images) out.commits[image] = release.commit.short_text();
  return out;
}

// Returns "postgres:16 → postgres:17".
std::string images_text(const Part& part, const inquiry::Provenance& provenance) {
  Row images;
  const bool has_pairs = part.former_images.size() == part.images.size();
  for (size_t i = 0; i < part.images.size(); ++i) {
    const std::string& image = part.images[i];
    images.push_back(has_pairs && part.former_images[i] != image
                         ? inquiry::image_change_text(part.former_images[i], image, provenance)
                         : inquiry::own_image(image, provenance));
  }
  return fmt::format("{}", fmt::join(images, ", "));
}

void print_details(const Release& release, const std::string& ns) {
  boost::json::object shown = to_json(release);
  std::vector<Row> rows{{"OBJECT", "CHANGE", "STATE", "IMAGES"}};
  for (size_t i = 0; i < release.parts.size(); ++i) {
    const Part& part = release.parts[i];
    const boost::json::value& words = array_in(shown, "changes")[i];
    const inquiry::Provenance provenance = provenance_in(release, part);
    rows.push_back({inquiry::own_name(part.key, ns, provenance.by_compose),
                    string_in(words, "change"), string_in(words, "state"),
                    images_text(part, provenance)});
  }
  fmt::print("\n{}\n", align(rows));
  rows.clear();
  if (release.command.guard && release.guard && !release.guard->reason.empty()) {
    rows.push_back(
        {"guard", fmt::format("{}: {} ({})", explanation::name_in(*release.command.guard, ns),
                              release.guard->state, release.guard->reason)});
  }
  if (release.command.helm)
    rows.push_back({"Helm revision", std::to_string(release.command.helm->version)});
  if (shown.contains("undoes"))
    rows.push_back({"undoes", fmt::format("revision {}", number_in(shown, "undoes"))});
  auto undo = revision_to_undo(release);
  rows.push_back(
      {"way back", undo ? fmt::format("kubus undo --release {}", release.command.revision())
                        : undo.error().message});
  fmt::print("{}", align(rows));
}

Status cancel(const Invocation& call) {
  if (call.words.size() != 2 || !call.options.text("file").empty())
    return Error(Code::kBadRequest, "usage: kubus releases cancel NAME -n NAMESPACE");
  auto session = open_session(call);
  if (!session) return session.error();
  const std::string ns = searched_namespace(call), &word = call.words[1];
  const ObjectKey key{&releasing::kind(), ns.empty() ? "default" : ns,
                      word.substr(word.find('/') + 1)};
  auto sent = call_without_undo(
      **session, kit::merge_patch_request(key, R"({"spec":{"cancelled":true}})", {}));
  if (!sent && sent.error().code == Code::kNotFound)
    sent.error().message += fmt::format("; `kubus get releases -n {}` shows the names", key.ns);
  if (!sent) return sent.error();
  releasing::Progress progress;
  const Deadline deadline(**session, std::chrono::minutes(1));
  Status ended = await_object(**session, key, deadline, [&](const Object& release) {
    if (release) progress = releasing::progress_of(release);
    return !release || progress.phase != releasing::Phase::kRunning;
  });
  if (!ended) return ended;
  if (progress.phase != releasing::Phase::kCancelled) {
    return Error(Code::kConflict, fmt::format("release/{} has no step left to cancel: {}", key.name,
                                              printable(progress.message)));
  }
  fmt::print("release/{}: {}\n", key.name, printable(progress.message));
  for (const std::string& job : progress.jobs)
    fmt::print("  job/{} has started, and goes on unless you delete it\n", printable(job));
  if (!progress.guard.empty()) fmt::print("  guard/{} goes on\n", printable(progress.guard));
  return {};
}

Status run(const Invocation& call) {
  if (!call.words.empty() && call.words[0] == "cancel") return cancel(call);
  const std::string& format = call.options.text("output");
  if (format != "table" && format != "json")
    return Error(Code::kBadRequest, "-o must be table or json");
  if (call.words.size() > 1) return Error(Code::kBadRequest, "name one release, or none");
  releases::Query query{.ns = searched_namespace(call),
                        .application = call.options.text("application"),
                        .since = {"--since", call.options.text("since")},
                        .until = {"--until", call.options.text("until")},
                        .limit = parse_integer<size_t>(call.options.text("limit")).value_or(0)};
  if (query.limit == 0 || query.limit > releases::kMaxListed)
    return Error(Code::kBadRequest, fmt::format("--limit must be 1 to {}", releases::kMaxListed));
  auto session = open_session(call);
  if (!session) return session.error();
  auto found = find_releases(**session, query, call.words.empty() ? "" : call.words[0]);
  if (!found) return found.error();
  if (format == "json") {
    fmt::print("{}\n", pretty_json(to_json(*found)));
    return {};
  }
  if (found->items.empty()) {
    fmt::print(stderr, "no releases were found\n");
  } else {
    print_table(found->items, query.ns, (*session)->now_ns());
  }
  if (!call.words.empty() && found->items.size() == 1) print_details(found->items[0], query.ns);
  std::fflush(stdout);
  if (found->next != 0) fmt::print(stderr, "--until {} searches older releases\n", found->next);
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "releases",
    .group = VerbGroup::kHistory,
    .summary = "List releases with their commits, authors and outcomes",
    .usage = {"releases [options]", "releases RELEASE|COMMIT [options]",
              "releases cancel NAME [options]"},
    .details =
        "A release is all that one command changed: `kubus apply`, `kubus compose up`, kubectl, "
        "Helm, or a sync by Flux or Argo CD. Its number is the revision of its first change. With "
        "any of its revisions or its commit, shows its objects, Jobs and images.",
    .examples = {{"kubus releases -n shop"},
                 {"kubus releases 3f2a9c1", "one release in detail"},
                 {"kubus releases --application shop --since -24h -o json"},
                 {"kubus releases cancel shop-x7k2p9 -n shop"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
    .subcommands = {{"cancel", "End a release that the cluster is running, before its next step",
                     "", "`kubus get releases` lists their names."}},
    .shared_options = "namespace",
};

}  // namespace kubus::cli::verb_releases
