// Verifies the rootfs.diff_ids of pushed images. containerd doesn't read a layer whose diff_id it
// has unpacked before, so a false one would give an image the files of another namespace.
#pragma once

#include <functional>
#include <string>

#include "agents/images/description.h"
#include "bus/ports/ports.h"

namespace kubus::images {

// The file beside a blob with the digest of its unpacked content, or the reason why it has none.
inline constexpr char kUnpackedMark[] = ".unpacked";

using Verified = std::function<void(const Result<pushed::Image>&)>;

// Passes the result of describe() to `done` on the loop, or refuses a layer that doesn't match its
// diff_id. Large layers are unpacked one at a time, and delay neither uploads nor small layers.
void verify_image(bus::Workers& workers, const std::string& dir, const std::string& digest,
                  Verified done);

}  // namespace kubus::images
