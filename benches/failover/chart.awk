# Draws the first table of run.sh as an SVG bar chart. A bar is the median, and the line on it is the range.
# The unguarded StatefulSet writes again only when the benchmark ends the fault, so its bar is an arrow without a figure.
BEGIN {
  incident["killed"] = "The primary crashes at every start"
  incident["power"] = "The primary's node loses power"
  incident["cut"] = "The primary's node is cut off from the network"
  incident["leader"] = "That node also had the leading controller"
  incident["planned"] = "The primary hands over as planned"
  incident["drain"] = "The primary's node loses power during a drain"
  label["postgres"] = "PostgreSQL, guarded"; label["patroni"] = "PostgreSQL with Patroni"
  label["redis"] = "Redis, guarded"; label["sentinel"] = "Redis with Sentinel"
  label["unguarded"] = "Redis, unguarded"
  left = 190; width = 480
}

function text(x, y, words, style) { return sprintf("<text x=\"%.0f\" y=\"%d\" %s>%s</text>\n", x, y, style, words) }
function path(steps, style) { return "<path d=\"" steps "\" " style "/>\n" }
function x_of(seconds) { return int(left + seconds / longest * width) }

function bar(row, y,  is_guarded) {
  if (name[row] == "unguarded") {
    return path("M" left " " y "h" (width + 40) "l12 9l-12 9H" left "z", "fill=\"#f3d3cf\"") text(left + 8, y + 13, "no writes until the fault ends")
  }
  is_guarded = name[row] != "patroni" && name[row] != "sentinel"
  return path("M" left " " y "H" x_of(median[row]) "v18H" left "z", is_guarded ? "fill=\"#5b9bf0\"" : "fill=\"#c3c9d1\"") \
    path("M" x_of(low[row]) " " (y + 9) "H" x_of(high[row]), "stroke=\"#1f2328\"") text(x_of(high[row]) + 8, y + 13, median[row] " s")
}

NF == 0 { exit }
NR > 1 {
  rows++
  split($4, range, /[()-]/)
  group[rows] = $1; name[rows] = $2; median[rows] = $3; low[rows] = range[2]; high[rows] = range[3]
  if ($2 != "unguarded" && range[3] + 0 > longest) longest = range[3] + 0
}

END {
  y = 40
  for (row = 1; row <= rows; row++) {
    if (group[row] != group[row - 1]) { body = body text(16, y + 24, incident[group[row]], "font-weight=\"bold\""); y += 34 }
    body = body text(left - 10, y + 13, (name[row] in label) ? label[name[row]] : name[row], "text-anchor=\"end\"") bar(row, y)
    y += 23
  }
  printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"740\" height=\"%d\" font-family=\"sans-serif\" font-size=\"13\" fill=\"#1f2328\">\n", y + 12
  print "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>"
  print text(16, 28, "Seconds without writes", "font-size=\"17\"") body "</svg>"
}
