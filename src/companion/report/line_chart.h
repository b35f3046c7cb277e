// Line charts as SVG, inline or as a file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "companion/report/axis.h"

namespace martlet::report {

struct Series {
  std::string label;
  size_t colour = 0;                              // index in the page's palette, modulo its size
  bool dashed = false;                            // for the second of two related lines
  std::vector<std::pair<double, double>> points;  // with ascending x
  std::vector<std::string> hints = {};            // a tooltip for each point, or none at all
  std::vector<bool> hollow = {};                  // for each point, or none at all
  bool marked = true;                             // false: only the line
};

struct LineChart {
  std::string id;           // unique on the page, letters, digits and '-'
  std::string title;        // the visible heading
  std::string description;  // for screen readers: the content, and where to find the numbers
  Axis x;
  Axis y;
  std::vector<Series> series;
};

/// The number of colours in the palette.
inline constexpr size_t kColours = 8;

/// Returns the chart with its legend as an HTML figure. It is drawn twice, for wide and for narrow
/// columns, so that the text keeps its size; the style sheet selects one. A series with one point
/// is a dot. Without points the result is empty. All texts are escaped.
std::string LineChartHtml(const LineChart& chart);

/// Returns the charts, one below the other, with titles, legends and `note` as an SVG file. It has
/// its own styles and background and no scripts, so that it can be shown as an image. All texts are
/// escaped. REQUIRES: `charts` is not empty.
std::string LineChartSvg(const std::vector<LineChart>& charts, std::string_view note);

}  // namespace martlet::report
