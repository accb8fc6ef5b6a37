// Returns the memory that tcmalloc has cached to the system. Linked into programs that use it.
#include <gperftools/malloc_extension.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <vector>

namespace kubus::bus {
namespace {

// tcmalloc moves objects between caches in batches of this size, within these counts.
constexpr size_t kBatchBytes = 64 << 10, kMinBatch = 2, kMaxBatch = 32;

// Allocates the objects that the transfer cache holds of one size, and frees them past all caches.
void drain(size_t object_bytes, size_t cached_bytes) {
  // A new thread cache fetches one object, then two, and so on. Only whole batches come from the
  // transfer cache.
  size_t batch = std::clamp(kBatchBytes / object_bytes, kMinBatch, kMaxBatch);
  std::vector<void*> objects(cached_bytes / object_bytes + batch * (batch - 1) / 2);
  for (void*& object : objects) object = std::malloc(object_bytes);
  // A thread without a cache frees each object into its page.
  MallocExtension::instance()->MarkThreadIdle();
  for (void* object : objects) std::free(object);
}

}  // namespace

// What one thread frees for another collects in the transfer cache, which keeps the most that each
// size has ever needed. So a process would grow for hours, and tcmalloc has no call to empty it.
void release_free_memory() {
  MallocExtension& allocator = *MallocExtension::instance();
  allocator.MarkThreadIdle();
  std::vector<MallocExtension::FreeListInfo> lists;
  allocator.GetFreeListSizes(&lists);
  for (const auto& list : lists) {
    if (std::string_view(list.type) == "tcmalloc.transfer" && list.total_bytes_free >= kBatchBytes)
      drain(list.max_object_size, list.total_bytes_free);
  }
  allocator.ReleaseFreeMemory();
}

}  // namespace kubus::bus
