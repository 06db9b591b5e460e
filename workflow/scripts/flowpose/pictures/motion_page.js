"use strict";
const { time, slowdown, panels, repetitions, steps } = JSON.parse(document.getElementById("data").textContent);
const video = document.querySelector("video");
// Curves of a long video show so many seconds, and turn like pages.
const SPAN = Math.min(20, time.at(-1) - time[0]);
// The smallest range of an axis, degrees, so that noise does not look like motion.
const LEAST_RANGE = 30;
// The room for the labels of the axes, px.
const [LEFT, RIGHT, TOP, BOTTOM] = [38, 14, 6, 20];
// The time at the left end of the curves, s.
let start = time[0];

function add(parent, tag, properties = {}) {
  return parent.appendChild(Object.assign(document.createElement(tag), properties));
}

// At most `most` round numbers between two values.
function ticks(low, high, most) {
  const power = 10 ** Math.floor(Math.log10((high - low) / most));
  const step = power * [1, 2, 5, 10].find((factor) => (high - low) / (factor * power) <= most);
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, i) => +((first + i) * step).toFixed(3));
}

const plots = Object.entries(panels).map(([title, colours]) => {
  const panel = add(document.getElementById("curves"), "div");
  const head = add(panel, "div", { className: "row" });
  add(head, "b", { textContent: title });
  const curves = Object.entries(colours).map(([colour, values]) => ({
    colour, values, label: add(head, "span", { style: `color: ${colour}` }),
  }));
  const canvas = add(panel, "canvas", { role: "img", ariaLabel: `${title} over time` });
  const seek = (event) => {
    const part = (event.offsetX - LEFT) / (canvas.clientWidth - LEFT - RIGHT);
    video.pause();
    video.currentTime = slowdown * (start + SPAN * Math.min(Math.max(part, 0), 1) - time[0]);
  };
  canvas.onclick = seek;
  canvas.onpointermove = (event) => event.buttons && seek(event);
  const known = Object.values(colours).flat().filter((value) => value !== null);
  const [low, high] = [Math.min, Math.max].map((pick) => known.reduce((a, b) => pick(a, b)));
  const margin = Math.max(3, (LEAST_RANGE - high + low) / 2);
  return { canvas, curves, low: low - margin, high: high + margin };
});

function drawPlot({ canvas, curves, low, high }, now, first, last) {
  const [width, height] = [canvas.clientWidth, canvas.clientHeight];
  [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
  const pen = canvas.getContext("2d");
  pen.scale(devicePixelRatio, devicePixelRatio);
  const [wide, bottom] = [width - LEFT - RIGHT, height - BOTTOM];
  const x = (seconds) => LEFT + ((seconds - start) / SPAN) * wide;
  const y = (degrees) => bottom - ((degrees - low) / (high - low)) * (bottom - TOP);
  const box = (colour, ...place) => Object.assign(pen, { fillStyle: colour }).fillRect(...place);

  Object.assign(pen, { font: "12px system-ui", fillStyle: "#555", textAlign: "right" });
  for (const degrees of ticks(low, high, 5)) pen.fillText(`${degrees}°`, LEFT - 4, y(degrees) + 4);
  pen.textAlign = "center";
  for (const seconds of ticks(start, start + SPAN, 7)) pen.fillText(`${seconds} s`, x(seconds), height - 5);
  pen.rect(LEFT - 1, 0, wide + 2, bottom);
  pen.clip();
  for (const [from, to] of repetitions) box("#f0f0f0", x(from), TOP, x(to) - x(from), bottom);
  for (const degrees of ticks(low, high, 5)) box("#ddd", LEFT, y(degrees), wide, 1);
  for (const [seconds, colour] of steps) box(colour, x(seconds) - 1.5, bottom - 8, 3, 8);
  for (const { colour, values } of curves) {
    Object.assign(pen, { strokeStyle: colour, lineWidth: 1.8 }).beginPath();
    for (let t = first; t <= last; t++) {
      if (values[t] !== null) pen[values[t - 1] === null ? "moveTo" : "lineTo"](x(time[t]), y(values[t]));
    }
    pen.stroke();
  }
  box("#222", x(now) - 0.75, 0, 1.5, bottom);
}

const frameAt = (seconds) => time.findIndex((at, t) => t === time.length - 1 || seconds < (at + time[t + 1]) / 2);

function draw() {
  const now = Math.min(time[0] + video.currentTime / slowdown, time.at(-1));
  if (now < start - 0.01 || now > start + SPAN + 0.01) start = Math.min(now, time.at(-1) - SPAN);
  document.querySelector("output").textContent = `${now.toFixed(2)} s`;
  const [frame, first, last] = [now, start, start + SPAN].map(frameAt);
  for (const plot of plots) {
    drawPlot(plot, now, first, last);
    for (const { values, label } of plot.curves) {
      label.textContent = values[frame] === null ? "not seen" : `${Math.round(values[frame])}°`;
    }
  }
}

function follow() {
  draw();
  if (!video.paused) requestAnimationFrame(follow);
}

video.onplay = follow;
video.onseeking = window.onresize = draw;
draw();
