// The layout of a frame of `kubus watch`. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::cli {

struct ScreenRow {
  std::vector<std::string> cells;
  bool unhealthy = false;  // shown first, and in red
};

struct ScreenTable {
  std::string title;
  std::vector<std::string> head;
  std::vector<ScreenRow> rows;
};

struct Screen {
  std::string title;
  std::vector<ScreenTable> tables;
  std::vector<std::string> tail;  // events, oldest first
};

struct ScreenLine {
  enum class Style : uint8_t { kPlain, kTitle, kHead, kUnhealthy };
  std::string text;
  Style style = Style::kPlain;
};

// The columns are those of `kubus get`.
ScreenTable table_of(const schema::KindInfo& kind, const std::vector<Object>& objects, bool with_ns,
                     int64_t now_unix_seconds);

// Returns up to `height` lines of up to `width` characters; 0: no limit. Titles count the rows that
// don't fit; a quarter of the height is for the tail.
std::vector<ScreenLine> lay_out(const Screen& screen, size_t width, size_t height);

}  // namespace kubus::cli
