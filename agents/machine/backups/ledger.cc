#include "agents/machine/backups/ledger.h"

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/backups/names.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

std::string ledger_path(const Layout& layout) {
  return layout.dir + "/backup-ledger.json";
}

boost::json::object read_ledger_file(const Layout& layout) {
  boost::system::error_code ignored;
  boost::json::value file = boost::json::parse(read_or_empty(ledger_path(layout)), ignored);
  return file.is_object() ? std::move(file.get_object()) : boost::json::object();
}

}  // namespace

std::map<std::string, BackupLedger> read_ledgers(const Layout& layout) {
  std::map<std::string, BackupLedger> out;
  for (const auto& [destination, entry] : read_ledger_file(layout)) {
    BackupLedger& ledger = out[destination];
    const boost::json::object &files = object_in(entry, "files"),
                              &damaged = object_in(entry, "damaged");
    for (const auto& file : files) ledger.files[file.key()] = number_in(files, file.key());
    for (const auto& part : damaged) ledger.damaged[part.key()] = text_in(damaged, part.key());
    ledger.read_until_day = number_in(entry, "readUntilDay");
    ledger.files_read_until_day = number_in(entry, "filesReadUntilDay");
    ledger.problem = text_in(entry, "problem");
  }
  return out;
}

BackupLedger read_ledger(const Layout& layout, const std::string& destination) {
  return read_ledgers(layout)[repaired_utf8(path_at(destination, ""))];
}

Status write_ledger(const Layout& layout, const std::string& destination,
                    const BackupLedger& ledger) {
  boost::json::object entry{{"readUntilDay", ledger.read_until_day},
                            {"filesReadUntilDay", ledger.files_read_until_day},
                            {"problem", repaired_utf8(ledger.problem)}};
  for (const auto& [name, size] : ledger.files) make_object(entry, "files")[name] = size;
  for (const auto& [path, text] : ledger.damaged)
    make_object(entry, "damaged")[path] = repaired_utf8(text);
  boost::json::object file = read_ledger_file(layout);
  file[repaired_utf8(path_at(destination, ""))] = std::move(entry);
  return write_file(ledger_path(layout), boost::json::serialize(file) + "\n");
}

std::vector<int64_t> due_shares(int64_t day, int64_t* read_until_day) {
  // The second: the clock was ahead.
  if (*read_until_day == 0 || *read_until_day > day + kDataShares) *read_until_day = day - 1;
  std::vector<int64_t> out;
  for (int64_t each = std::max(*read_until_day, day - kDataShares) + 1; each <= day; ++each)
    out.push_back(each % kDataShares + 1);
  *read_until_day = std::max(*read_until_day, day);
  return out;
}

}  // namespace kubus::machine
