#include "agents/dns/kept.h"

#include <algorithm>
#include <charconv>

#include "schemas/lib/base/strings.h"

namespace kubus::dns {
namespace {

bool take_number(std::string_view* text, uint16_t* to) {
  std::string_view word = take_until(text, ' ');
  auto [end, code] = std::from_chars(word.data(), word.data() + word.size(), *to);
  return code == std::errc() && end == word.data() + word.size();
}

// Lines: "ADDRESS", then for each Service its name and, behind a tab, "TYPE PORT NAME VALUE" of
// each record.
bool read_record(std::string_view line, Record* to) {
  uint16_t type = 0;
  if (!take_number(&line, &type) || !take_number(&line, &to->port)) return false;
  to->type = static_cast<RecordType>(type);
  to->name = take_until(&line, ' ');
  to->value = line;
  return !to->name.empty();
}

}  // namespace

std::string to_text(const Kept& kept) {
  std::string out = kept.address + "\n";
  for (const auto& [service, records] : kept.services) {
    out += service + "\n";
    for (const Record& r : *records) {
      out += '\t' + std::to_string(static_cast<uint16_t>(r.type)) + ' ' + std::to_string(r.port);
      out += ' ' + r.name + ' ' + r.value + '\n';
    }
  }
  return out;
}

std::optional<Kept> from_text(std::string_view text) {
  Kept out;
  out.address = take_until(&text, '\n');
  while (!text.empty()) {
    std::string service(take_until(&text, '\n'));
    if (service.empty()) return std::nullopt;
    std::vector<Record> records;
    while (text.starts_with('\t')) {
      std::string_view line = take_until(&text, '\n').substr(1);
      if (!read_record(line, &records.emplace_back())) return std::nullopt;
    }
    if (!std::is_sorted(records.begin(), records.end())) return std::nullopt;
    out.services.emplace_back(std::move(service),
                              std::make_shared<const std::vector<Record>>(std::move(records)));
  }
  return out;
}

}  // namespace kubus::dns
