#include "services/common/kinds/cron/time_zone.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>

namespace kubus::cron {
namespace {

bool valid_name(std::string_view name) {
  auto allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("_+-/").find(c) != std::string_view::npos;
  };
  return !name.empty() && name.front() != '/' && std::all_of(name.begin(), name.end(), allowed);
}

// Debian 13 has the files of former names in a package of their own, but its source of the database
// lists them all: "L America/New_York US/Eastern".
std::string present_name(const std::string& name, const std::filesystem::path& database) {
  std::ifstream in(database / "tzdata.zi");
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("L ") && line.ends_with(' ' + name))
      return line.substr(2, line.find(' ', 2) - 2);
  }
  return name;
}

}  // namespace

Result<TimeZone> TimeZone::load(std::string_view name, const std::string& database) {
  if (!valid_name(name))
    return Error(Code::kBadRequest, "invalid time zone \"" + std::string(name) + "\"");
  // cctz keeps every name that it was given, so it gets only those of files, in one spelling.
  std::filesystem::path root(database), path = (root / name).lexically_normal();
  std::error_code error;
  if (!std::filesystem::exists(path, error)) path = root / present_name(std::string(name), root);
  if (!std::filesystem::is_regular_file(path, error))
    return Error(Code::kNotFound, "unknown time zone \"" + std::string(name) + "\"");
  TimeZone out;
  if (!cctz::load_time_zone(path, &out.zone_))
    return Error(Code::kBadRequest, "the time zone's file is malformed: " + std::string(name));
  return out;
}

int32_t TimeZone::offset_at(int64_t time) const {
  return zone_.lookup(cctz::time_point<cctz::seconds>(cctz::seconds(time))).offset;
}

}  // namespace kubus::cron
