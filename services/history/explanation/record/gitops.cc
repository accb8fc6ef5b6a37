#include "services/history/explanation/record/gitops.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "bus/actors.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/undo/step.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;
using inquiry::GitOpsTool;

constexpr std::string_view kFluxSources = "source.toolkit.fluxcd.io";

struct Sync {
  Delivery delivery;
  std::string previous = {};        // the commit of the sync before
  std::optional<Change> edit = {};  // of the application, outside of Git; it led to the sync
};

const json::object& object_below(const json::object& root,
                                 std::initializer_list<std::string_view> path) {
  const json::object* out = &root;
  for (std::string_view key : path) out = &object_in(*out, key);
  return *out;
}

// Returns the hash in "HASH", "main@sha1:HASH" or "main/HASH"; "" for a branch, the version of a
// chart or the digest of an image.
std::string commit_in(std::string_view revision) {
  constexpr size_t kHashDigits = 40;
  revision.remove_prefix(revision.find_last_of(":/") + 1);
  bool hex = revision.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  return hex && revision.size() == kHashDigits ? std::string(revision) : "";
}

std::string without_credentials(std::string url) {
  size_t scheme = url.find("://"), at = url.rfind('@');
  if (scheme < at && at != std::string::npos) url.erase(scheme + 3, at - scheme - 2);
  return printable(url.substr(0, url.find('?')));
}

// Anybody can write the marks that name an application, and readers paste the name into a shell.
std::string application_name(std::string_view kind, const std::string& ns,
                             const std::string& name) {
  constexpr std::string_view kInNames = "abcdefghijklmnopqrstuvwxyz0123456789-.";
  constexpr size_t kMaxName = 253;
  if (name.empty() || std::max(ns.size(), name.size()) > kMaxName ||
      (ns + name).find_first_not_of(kInNames) != std::string::npos)
    return "";
  return fmt::format("{}/{}{}{}", kind, name, ns.empty() ? "" : " -n ", ns);
}

// Returns the commit of each source, in an operation of Argo CD or in its record.
std::vector<std::string> argo_commits(JsonFields sync) {
  std::vector<std::string> out;
  for (const json::value& one : array_in(sync, "revisions"))
    out.push_back(one.is_string() ? commit_in(one.get_string()) : "");
  if (out.empty()) out.push_back(commit_in(text_in(sync, "revision")));
  return out;
}

// Of several sources, the one counts whose commit alone is new.
void take_argo_commit(JsonFields sync, JsonFields before, JsonFields sources, Sync* out) {
  std::vector<std::string> now = argo_commits(sync), then = argo_commits(before);
  then.resize(now.size());
  std::vector<size_t> moved;
  for (size_t i = 0; i < now.size(); ++i) {
    if (now.size() == 1 || now[i] != then[i]) moved.push_back(i);
  }
  if (moved.size() != 1) return;
  size_t i = moved.front();
  const json::array& all = array_in(sources, "sources");
  out->delivery.commit = now[i];
  out->previous = then[i];
  out->delivery.repository = without_credentials(
      string_in(i < all.size() ? all[i] : value_in(sources, "source"), "repoURL"));
}

std::optional<Sync> sync_of(Reader& reader, uint64_t revision, bool through_helm);

// Reads what a tool recorded while it made one change.
class SyncSearch {
 public:
  SyncSearch(Reader& reader, const kit::EventView& event, Sync* out)
      : reader_(reader),
        event_(event),
        marks_(object_in(undo::object_or_metadata(event), "metadata")),
        out_(*out) {
    auto range = inquiry::history_range(reader);
    has_status_ = range && event.revision() > range->oldest;
  }

  void argo() {
    auto [ns, name] = argo_application();
    out_.delivery.application = application_name("application", "", name);
    if (out_.delivery.application.empty()) return;
    json::object then = read_then("argoproj.io", "applications", ns, name);
    json::object now = read("argoproj.io", "applications", ns, name, reader_.options().at);
    if (!has_status_ && !now.empty()) then = old_operation(ns, name);
    if (then.empty() && now.empty()) return;  // it may be in another cluster
    out_.delivery.application = application_name("application", ns, name);
    const json::array& before = array_in(object_in(then, "status"), "history");
    // A retry can take a newer commit, which Argo CD records only after it has applied that.
    json::object sync = object_below(then, {"operation", "sync"});
    if (number_in(object_below(then, {"status", "operationState"}), "retryCount") > 0)
      sync = next_sync_result(ns, name).value_or(sync);
    take_argo_commit(sync, before.empty() ? nullptr : &before.back(), object_in(then, "spec"),
                     &out_);
    if (out_.delivery.commit.empty()) search_syncs(array_in(object_in(now, "status"), "history"));
  }

  // The controller records the revision that it attempts before it applies anything.
  void kustomization() {
    json::object then = flux_object("kustomize.toolkit.fluxcd.io", "kustomization");
    const json::object& status = object_in(then, "status");
    out_.delivery.commit = commit_in(text_in(status, "lastAttemptedRevision"));
    out_.previous = commit_in(text_in(status, "lastAppliedRevision"));
    take_repository(then);
  }

  // An upgrade follows from a new spec, a new chart, or values in other objects.
  void helm_release() {
    constexpr std::string_view kGroup = "helm.toolkit.fluxcd.io";
    json::object then = flux_object(kGroup, "helmrelease");
    if (then.empty()) return;
    const json::object &status = object_in(then, "status"), &meta = object_in(then, "metadata");
    int64_t attempted = number_in(status, "lastAttemptedGeneration", number_in(meta, "generation"));
    if (attempted != number_in(status, "observedGeneration")) {
      return follow_spec({reader_.kinds().by_resource(kGroup, "helmreleases"),
                          string_in(meta, "namespace"), string_in(meta, "name")},
                         attempted);
    }
    std::vector<std::string> name = split(string_in(status, "helmChart"), '/');
    const json::array& releases = array_in(status, "history");
    std::string_view version = text_in(status, "lastAttemptedRevision");
    if (name.size() != 2 || releases.empty() || text_in(releases[0], "chartVersion") == version)
      return;
    json::object chart = read_then(kFluxSources, "helmcharts", name[0], name[1]);
    if (text_in(object_below(chart, {"status", "artifact"}), "revision") != version) return;
    out_.delivery.commit =
        commit_in(text_in(object_in(chart, "status"), "observedSourceArtifactRevision"));
    take_repository(chart);
  }

 private:
  std::string label(std::string_view key) const {
    return string_in(object_in(marks_, "labels"), key);
  }

  std::optional<json::object> next_sync_result(const std::string& ns, const std::string& name) {
    const ObjectKey key{reader_.kinds().by_resource("argoproj.io", "applications"), ns, name};
    const auto later = inquiry::versions_of(
        reader_, key, {.after = event_.revision(), .to = reader_.options().at});
    if (!later) return std::nullopt;
    for (const kit::EventView& version : std::views::reverse(*later)) {
      auto is_result = [](const std::string& path) {
        return path.starts_with("status.operationState.syncResult");
      };
      if (std::ranges::none_of(strings_of(version->changed()), is_result)) continue;
      const json::value whole = inquiry::value_of(version);
      if (whole.is_object())
        return object_below(whole.get_object(), {"status", "operationState", "syncResult"});
    }
    return std::nullopt;
  }

  // A missing right hides no change, so it doesn't make the cause less certain.
  json::object read(std::string_view group, std::string_view resource, const std::string& ns,
                    const std::string& name, Revision at) {
    const schema::KindInfo* kind = reader_.kinds().by_resource(group, resource);
    if (kind == nullptr || ns.empty() || application_name(resource, ns, name).empty()) return {};
    auto found = inquiry::read_objects(reader_, {kind, ns, {name}}, "", "", at);
    if (found) return json_of(found->front());
    if (found.error().code == Code::kForbidden)
      reader_.deny_beside(fmt::format("get {} in {}", resource, ns));
    return {};
  }
  json::object read_then(std::string_view group, std::string_view resource, const std::string& ns,
                         const std::string& name) {
    return has_status_ ? read(group, resource, ns, name, event_.revision()) : json::object();
  }

  // Returns the namespace and the name. A mark is "NAME" in Argo CD's own namespace, and else
  // "NAMESPACE_NAME".
  std::pair<std::string, std::string> argo_application() const {
    std::string id = string_in(object_in(marks_, "annotations"), "argocd.argoproj.io/tracking-id");
    id = id.substr(0, id.find(':'));
    for (const char* key : {"argocd.argoproj.io/instance", "app.kubernetes.io/instance"}) {
      if (id.empty()) id = label(key);
    }
    if (size_t at = id.find('_'); at != std::string::npos)
      return {id.substr(0, at), id.substr(at + 1)};
    std::vector<std::string> account = split(inquiry::author_name(event_), ':');
    bool own = account.size() == 3 && account[2].ends_with("application-controller");
    return {own ? account[1] : "argocd", id};
  }

  // Of an old sync, the write that requested it is kept. Returns the Application as of that write.
  json::object old_operation(const std::string& ns, const std::string& name) {
    ObjectKey key{reader_.kinds().by_resource("argoproj.io", "applications"), ns, name};
    inquiry::Events last = reader_.versions(key, 1, true, event_.revision());
    // A person's write outlives those of programs, among which a later request can have been.
    if (last.empty() || inquiry::author_of(last[0]) != inquiry::Author::kProgram) return {};
    return json_of(last[0].object().value_or(Object()));
  }

  // An Application lists its last syncs. Their times are whole seconds, so two can match.
  void search_syncs(const json::array& history) {
    std::string time = codec::format_time(event_->time() / kSecond);
    auto covers = [&](const json::value& sync) {
      std::string_view start = text_in(sync, "deployStartedAt");
      return !start.empty() && start <= time && time <= text_in(sync, "deployedAt");
    };
    if (std::ranges::count_if(history, covers) != 1) return;
    const json::value* sync = std::ranges::find_if(history, covers);
    take_argo_commit(sync, sync == history.begin() ? nullptr : sync - 1, sync, &out_);
  }

  json::object flux_object(std::string_view group, std::string_view kind) {
    std::string ns = label(fmt::format("{}/namespace", group));
    std::string name = label(fmt::format("{}/name", group));
    out_.delivery.application = application_name(kind, ns, name);
    return read_then(group, fmt::format("{}s", kind), ns, name);
  }

  void take_repository(const json::object& user) {
    const json::object& source = object_below(user, {"spec", "sourceRef"});
    if (text_in(source, "kind") != "GitRepository") return;
    std::string ns = string_in(source, "namespace");
    if (ns.empty()) ns = text_in(object_in(user, "metadata"), "namespace");
    json::object git = read_then(kFluxSources, "gitrepositories", ns, string_in(source, "name"));
    out_.delivery.repository = without_credentials(string_in(object_in(git, "spec"), "url"));
  }

  // Takes the origin of the change with which the HelmRelease got that generation.
  void follow_spec(const ObjectKey& release, int64_t generation) {
    constexpr uint32_t kVersions = 32;
    auto has_it = [&](const kit::EventView& version) {
      auto object = version.object();
      return object && object->generation() == generation &&
             (version->type() == wire::EventType::Added ||
              std::ranges::any_of(strings_of(version->changed()),
                                  [](const auto& path) { return path.starts_with("spec"); }));
    };
    inquiry::Events versions = reader_.versions(release, kVersions, true, event_.revision());
    auto edit = std::ranges::find_if(versions, has_it);
    if (edit == versions.end()) return;
    if (auto origin = sync_of(reader_, edit->revision().value(), true)) {
      out_.delivery.commit = origin->delivery.commit;
      out_.delivery.repository = origin->delivery.repository;
      out_.previous = origin->previous;
    } else {
      out_.edit = change_of(*edit);
    }
  }

  Reader& reader_;
  const kit::EventView& event_;
  json::object marks_;
  bool has_status_ = false;  // the history still has the writes of status of that time
  Sync& out_;
};

std::optional<Sync> sync_of(Reader& reader, uint64_t revision, bool through_helm) {
  auto events = reader.events({revision});
  if (events.empty()) return std::nullopt;
  const kit::EventView& event = events.begin()->second;
  GitOpsTool tool = inquiry::gitops_tool_of(event);
  if (tool == GitOpsTool::kNone) return std::nullopt;
  Sync out;
  out.delivery.tool = inquiry::tool_name(tool);
  SyncSearch search(reader, event, &out);
  if (tool == GitOpsTool::kArgoCd) search.argo();
  if (tool == GitOpsTool::kFluxKustomize) search.kustomization();
  if (tool == GitOpsTool::kFluxHelm && !through_helm) search.helm_release();
  return out;
}

}  // namespace

std::string trace_delivery(Reader& reader, Change* change) {
  if (change->by_person || change->by_cluster) return "";
  auto sync = sync_of(reader, change->revision, false);
  if (!sync) return "";
  Delivery& delivery = change->delivery.emplace(sync->delivery);
  std::string way = "in Git: revert the change";
  if (sync->edit) {
    way = fmt::format("revert {}'s change of {} (revision {})", bus::shown_name(sync->edit->author),
                      delivery.application, sync->edit->revision);
  } else if (delivery.commit.empty()) {
    way += ", whose commit is unknown";
  } else if (delivery.commit == sync->previous) {
    // It corrected a drift, or the application has new parameters.
    way = fmt::format("in Git, or in the spec of {}: this sync had no new commit",
                      delivery.application);
    delivery.commit.clear();
  } else {
    // One sync can bring several commits.
    way += fmt::format(" of {:.7}{}{:.7}", sync->previous, sync->previous.empty() ? "" : "..",
                       delivery.commit);
    if (!delivery.repository.empty()) way += fmt::format(" in {}", delivery.repository);
  }
  return fmt::format("{}. {} would overwrite an undo.", way, delivery.tool);
}

std::string synced_commit(inquiry::Source& source, uint64_t revision) {
  Reader reader(source, {});
  auto sync = sync_of(reader, revision, false);
  return sync ? sync->delivery.commit : "";
}

bool share_commit(Reader& reader, Change a, Change b) {
  if (trace_delivery(reader, &a).empty() || trace_delivery(reader, &b).empty()) return false;
  return !a.delivery->commit.empty() && a.delivery->commit == b.delivery->commit;
}

}  // namespace kubus::explanation
