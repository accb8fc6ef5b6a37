#include "agents/machine/backups/schedule.h"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {

Result<BackupSchedule> read_backup_schedule(const Layout& layout) {
  std::string path = layout.backup_schedule();
  if (!exists(path)) return Error(Code::kNotFound, "no backups are scheduled");
  auto text = read_file(path);
  if (!text) return text.error();
  Error malformed(Code::kBadRequest, path + " needs a destination, everySeconds above 0, and keep");
  try {
    boost::json::value v = boost::json::parse(*text);
    BackupSchedule out = schedule_of(std::string(v.at("destination").as_string()), v.as_object());
    if (out.every.count() <= 0 || v.at("keep").as_int64() < 0) return malformed;
    return out;
  } catch (const std::exception&) {
    return malformed;
  }
}

BackupSchedule schedule_of(const std::string& destination, const boost::json::object& fields) {
  BackupSchedule out{destination, std::chrono::seconds(number_in(fields, "everySeconds")),
                     number_in(fields, "keep"), flag_in(fields, "volumes")};
  if (int64_t seconds = number_in(fields, "claimTimeoutSeconds"); seconds > 0)
    out.claim_timeout = std::chrono::seconds(seconds);
  return out;
}

boost::json::object schedule_as_json(const BackupSchedule& schedule,
                                     const std::string& destination) {
  boost::json::object o{{"destination", destination},
                        {"everySeconds", schedule.every.count()},
                        {"keep", schedule.keep}};
  if (schedule.volumes) {
    o["volumes"] = true;
    o["claimTimeoutSeconds"] = schedule.claim_timeout.count();
  }
  return o;
}

Status write_backup_schedule(const Layout& layout, const std::optional<BackupSchedule>& schedule) {
  std::string path = layout.backup_schedule();
  if (schedule)
    return write_file(
        path, boost::json::serialize(schedule_as_json(*schedule, schedule->destination)) + "\n");
  std::error_code code;
  std::filesystem::remove(path, code);
  return code ? Error(Code::kInternal, path + ": " + code.message()) : Status();
}

LastBackup read_last_backup(const Layout& layout) {
  auto text = read_file(layout.last_backup());
  if (!text) return {};
  try {
    boost::json::value v = boost::json::parse(*text);
    return {v.at("savedAt").as_int64(), v.at("triedAt").as_int64(),
            std::string(v.at("error").as_string()), number_in(v, "seconds")};
  } catch (const std::exception&) {
    return {};
  }
}

Status write_last_backup(const Layout& layout, const LastBackup& last) {
  boost::json::object o{{"savedAt", last.saved_at},
                        {"triedAt", last.tried_at},
                        {"error", repaired_utf8(last.error)},
                        {"seconds", last.seconds}};
  return write_file(layout.last_backup(), boost::json::serialize(o) + "\n");
}

std::chrono::seconds time_to_backup(const BackupSchedule& schedule, const LastBackup& last,
                                    int64_t now) {
  using std::chrono::seconds;
  constexpr seconds kRetry = std::chrono::minutes(5);
  if (now < last.tried_at) return {};  // the clock was set back
  seconds failing = seconds(last.tried_at - last.saved_at) - schedule.every;
  seconds retry = schedule.volumes ? std::max(kRetry, failing) : kRetry;
  // Retries of a backup that is only unchecked would later displace the older backups.
  bool was_saved = last.error.empty() || last.saved_at == last.tried_at;
  seconds pause = was_saved ? schedule.every : std::min(schedule.every, retry);
  return std::max(seconds(0), pause - seconds(now - last.tried_at));
}

int64_t overdue_at(const BackupSchedule& schedule, const LastBackup& last) {
  constexpr int64_t kMinute = 60, kHour = 3600;
  int64_t every = schedule.every.count();
  return last.saved_at + every + 2 * last.seconds + std::clamp(every, kMinute, kHour);
}

}  // namespace kubus::machine
