#include "schemas/lib/writer/packed_text.h"

#include <zstd.h>

#include <memory>

namespace kubus::writer {
namespace {

constexpr int kPackLevel = -1;
constexpr size_t kMaxUnpackedBytes = 4 << 20;
constexpr std::string_view kFrameMagic = "\x28\xb5\x2f\xfd";

// Not initialized, unlike a Buffer.
std::shared_ptr<uint8_t> allocate_bytes(size_t size) {
  return {static_cast<uint8_t*>(::operator new(size)), [](uint8_t* p) { ::operator delete(p); }};
}

}  // namespace

void pack_text(size_t max_bytes, std::string* text) {
  if (text->size() <= max_bytes) return;
  auto frame = allocate_bytes(text->size());
  size_t size = ZSTD_compress(frame.get(), text->size(), text->data(), text->size(), kPackLevel);
  if (ZSTD_isError(size) == 0) *text = as_text(ByteView(frame.get(), size));  // else it would grow
}

Result<Payload> unpack_text(Payload text) {
  if (!as_text(text.view()).starts_with(kFrameMagic)) return text;
  uint64_t size = ZSTD_getFrameContentSize(text.data(), text.size());  // errors are large numbers
  if (size <= kMaxUnpackedBytes) {
    auto plain = allocate_bytes(size);
    if (ZSTD_decompress(plain.get(), size, text.data(), text.size()) == size)
      return Payload(ByteView(plain.get(), size), plain);
  }
  return Error(Code::kInternal, "the store sent a malformed page of the list");
}

}  // namespace kubus::writer
