#include "agents/machine/backups/report.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <set>

#include "agents/machine/backups/ledger.h"
#include "agents/machine/state/control_plane.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/backups/restores.h"

namespace kubus::machine {
namespace {

constexpr const char *kScheduleReport = "scheduled-backups", *kSingleReport = "manual-backup",
                     *kDamageReport = "damaged-backups";

ObjectKey report_key(const std::string& name) {
  return {&schema::builtin_kind("", "configmaps"), backups::kReportNamespace, name};
}

// The only machine's report has no suffix, so the machine that replaces it takes the report over.
std::string own_report_name(const Layout& layout, const char* report = kScheduleReport) {
  auto plane = read_control_plane(layout);
  return plane && *plane ? report + ("-" + (*plane)->member) : report;
}

std::string text_for_report(const std::string& error) {
  constexpr size_t kMaxBytes = 2000;
  return clipped_to_bytes(printable(error), kMaxBytes);
}

void add_failure(const std::string& error, int64_t time, boost::json::object* annotations) {
  (*annotations)[backups::kError] = text_for_report(error);
  (*annotations)[backups::kFailedAt] = codec::format_time(time);
}

Status apply_report(Session& session, const std::string& name, boost::json::object annotations,
                    bool is_report = true) {
  boost::json::object meta{{"name", name}, {"namespace", backups::kReportNamespace}};
  if (is_report) meta["labels"].emplace_object()[backups::kReportLabel] = "true";
  meta["annotations"] = std::move(annotations);
  boost::json::object object{{"apiVersion", "v1"}, {"kind", "ConfigMap"}};
  object["metadata"] = std::move(meta);
  std::string text = boost::json::serialize(object);
  wire::RequestT request = kit::request_for(wire::Verb::Apply, report_key(name));
  wire::OperationT& op = *request.operations[0];
  op.patch.assign(text.begin(), text.end());
  op.field_manager = "backups";
  op.force = true;
  auto answer = session.call(std::move(request));
  return answer ? Status() : answer.error();
}

template <class Predicate>
Status delete_reports(Session& session, Predicate is_outdated) {
  auto all =
      session.list_all(*report_key("").kind, backups::kReportNamespace, backups::kReportLabel, "");
  if (!all) return all.error();
  for (const Object& report : all->items) {
    if (!is_outdated(std::string(report.name()))) continue;
    auto answer = session.call(kit::delete_request(report.key(), std::nullopt, {}));
    if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Session>> open_as_cluster(const Layout& layout) {
  return Session::open(layout, "controllers");
}

Status report_schedule(const Layout& layout, const BackupSchedule& schedule,
                       const LastBackup& last) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  boost::json::object annotations;
  if (last.saved_at != 0) {
    annotations[backups::kSavedAt] = codec::format_time(last.saved_at);
    annotations[backups::kOverdueAt] = codec::format_time(overdue_at(schedule, last));
  }
  if (!last.error.empty()) add_failure(last.error, last.tried_at, &annotations);
  std::set<std::string> current{own_report_name(layout)};
  if (Status s = apply_report(**session, *current.begin(), std::move(annotations)); !s) return s;
  if (!last.error.empty()) return {};
  if (is_replicated(layout)) {
    auto list = read_machine_list(layout);
    if (!list) return list.error();
    for (const PlaneMachine& machine : list->machines)
      current.insert(kScheduleReport + ("-" + machine.name));
  }
  return delete_reports(**session, [&](const std::string& name) {
    return name.starts_with(kScheduleReport) && !current.contains(name);
  });
}

Status withdraw_reports(const Layout& layout) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  std::string own = own_report_name(layout);
  return delete_reports(
      **session, [&](const std::string& name) { return name == own || name == kSingleReport; });
}

Status report_single_backup(const Layout& layout, const std::string& error) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  if (error.empty())
    return delete_reports(**session, [](const std::string& name) { return name == kSingleReport; });
  boost::json::object annotations;
  add_failure(error, (*session)->host().ports().clock.wall_seconds(), &annotations);
  return apply_report(**session, kSingleReport, std::move(annotations));
}

Status report_damage(const Layout& layout) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  std::string own = own_report_name(layout, kDamageReport), text;
  for (const auto& [destination, ledger] : read_ledgers(layout)) {
    if (!ledger.problem.empty()) text += (text.empty() ? "" : "; ") + ledger.problem;
  }
  if (!text.empty())
    return apply_report(**session, own, {{backups::kDamage, text_for_report(text)}});
  // One without a suffix is from before the control plane was replicated.
  return delete_reports(
      **session, [&](const std::string& name) { return name == own || name == kDamageReport; });
}

void report_consistency(const Layout& layout, const Object& claim,
                        const backups::Consistency& consistency) {
  if (consistency.reading == backups::Reading::kUnknown) return;
  std::string_view value;
  if (consistency.reading == backups::Reading::kChanged) {
    value = backups::name_of(consistency.database);
    if (value.empty()) value = "files";
  }
  if (claim.annotation(backups::kChangedAnnotation).value_or("") == value) return;
  boost::json::object patch;
  boost::json::object& annotations = make_object(make_object(patch, "metadata"), "annotations");
  annotations[backups::kChangedAnnotation] = nullptr;
  if (!value.empty()) annotations[backups::kChangedAnnotation] = value;
  auto request = kit::merge_patch_request(claim.key(), boost::json::serialize(patch),
                                          {.uid = std::string(claim.uid())});
  auto session = open_as_cluster(layout);
  auto answer = session ? (*session)->call(std::move(request)) : session.error();
  if (answer || answer.error().code == Code::kNotFound) return;
  fmt::print(stderr, "Warning: the Problem of pvc/{} in {} may be out of date: {}\n", claim.name(),
             claim.ns(), answer.error().message);
}

Status announce(const Layout& layout, const std::string& name, boost::json::object annotations) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  return apply_report(**session, name, std::move(annotations), /*is_report=*/false);
}

Status annotate_system(const Layout& layout, boost::json::object annotations) {
  auto session = open_as_cluster(layout);
  if (!session) return session.error();
  boost::json::object patch;
  make_object(patch, "metadata")["annotations"] = std::move(annotations);
  auto answer = (*session)->call(
      kit::merge_patch_request(backups::system_namespace(), boost::json::serialize(patch), {}));
  return answer ? Status() : answer.error();
}

}  // namespace kubus::machine
