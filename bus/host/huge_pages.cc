// Backs a large heap with huge pages. With caches of 150,000 Pods, nearly every object that a
// component touches is otherwise a miss in the processor's cache of page tables. Small programs
// keep small pages, so an idle cluster needs no more memory. Linked into programs that use
// tcmalloc.
#include <gperftools/malloc_extension.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstddef>

namespace kubus::bus {
namespace {

constexpr size_t kHugePageBytes = 2 << 20, kSmallHeapBytes = 48 << 20;

// tcmalloc calls it under its own lock.
class HugePages final : public SysAllocator {
 public:
  void* Alloc(size_t size, size_t* actual_size, size_t alignment) override {
    taken_bytes_ += size;
    if (taken_bytes_ <= kSmallHeapBytes || actual_size == nullptr)
      return system_->Alloc(size, actual_size, alignment);
    size_t pages = (size + kHugePageBytes - 1) / kHugePageBytes;
    if (pages == 0) return nullptr;  // the sum has overflowed
    void* memory =
        system_->Alloc(pages * kHugePageBytes, actual_size, std::max(alignment, kHugePageBytes));
    // A kernel without huge pages refuses the advice, which changes nothing.
    if (memory != nullptr) ::madvise(memory, *actual_size, MADV_HUGEPAGE);
    return memory;
  }

 private:
  SysAllocator* system_ = MallocExtension::instance()->GetSystemAllocator();
  size_t taken_bytes_ = 0;
};

[[gnu::constructor]] void use_huge_pages() {
  // Never deleted, because memory is allocated until the process has ended.
  MallocExtension::instance()->SetSystemAllocator(new HugePages);
}

}  // namespace
}  // namespace kubus::bus
