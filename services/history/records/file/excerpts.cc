// What exports of one namespace, and those with attachments, add to archives.
#include <utility>

#include "bus/jumps.h"
#include "services/history/records/file/file.h"

namespace kubus::archive {

bool FileHeader::has(std::string_view resource, std::string_view in_ns,
                     std::string_view name) const {
  if (ns.empty() || (resource == "namespaces" && name == ns)) return true;
  return resources.contains(resource) && (in_ns.empty() || in_ns == ns);
}

uint64_t revisions_to_fill(uint64_t last, uint64_t next) {
  if (next <= last) return 0;
  const uint64_t after_jump = (next - 1) / bus::kJumpUnit * bus::kJumpUnit + 1;
  return next - (bus::is_jump(last, after_jump) ? after_jump : last + 1);
}

Status FileWriter::attach(const Attachments& all) {
  constexpr size_t kBlockBytes = 4 << 20;
  Buffer block;
  for (const auto& [name, content] : all) {
    append_entry(&block, {1, as_bytes(name), Entry::Secret::kAttachment, as_bytes(content)});
    if (block.size() < kBlockBytes) continue;
    if (Status s = add(std::exchange(block, {})); !s) return s;
  }
  return add(block);
}

Result<Attachments> read_attachments(FileReader& file) {
  constexpr size_t kMaxBytes = size_t{512} << 20, kBytesOfEntry = 256;
  Attachments out;
  for (size_t bytes = 0; bytes <= kMaxBytes;) {
    const auto block = file.next();
    if (!block) return block.error();
    if (block->empty()) return out;
    Entries entries(block->view());
    while (const auto entry = entries.next()) {
      if (entry->what != Entry::Secret::kAttachment) continue;
      out.emplace(as_text(entry->record), as_text(entry->secret));
      bytes += kBytesOfEntry + entry->record.size() + entry->secret.size();
    }
  }
  return Error(Code::kInvalid, "the export has more logs than Kubus ever writes");
}

}  // namespace kubus::archive
